package metadata

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redis/rueidis"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

//go:embed scripts/generation.lua
var generationLua string

//go:embed scripts/marker_set.lua
var markerSetLua string

// Installation describes a namespace according to the installation markers in one Redis. It is zero if korvet:meta is
// missing.
type Installation struct {
	redisconn.Installation
	Format       int  // the storage format; only ReadInstallation sets it
	Recovered    bool // korvet recover began this generation
	ShardMarkers bool // each shard of a Redis Cluster was given a copy of the installation marker
	ShardLost    bool // some of those copies are missing
	AlwaysServed bool // the cluster has served the files of its tables from its first start
}

// Incomplete reports that Redis is empty, or has an empty shard.
func (i Installation) Incomplete() bool { return i.ClusterID == "" || i.ShardLost }

// Began returns when the generation began, on Redis's clock.
func (i Installation) Began() time.Time {
	us, _ := strconv.ParseInt(i.Generation, 10, 64) // 1970 if there is none
	return time.UnixMicro(us)
}

// ReadInstallation reads the installation markers. It writes nothing. Shards that do not respond count as complete: a
// redisconn.Guard checks them when they return.
func ReadInstallation(ctx context.Context, client rueidis.Client, namespace string) (Installation, error) {
	key := metaKey(namespace)
	if kind, err := keyType(ctx, client, key); err != nil || kind != "hash" { // Claim reports foreign keys
		return Installation{}, err
	}
	f, err := client.Do(ctx, client.B().Hgetall().Key(key).Build()).AsStrMap()
	if err != nil {
		return Installation{}, fmt.Errorf("read %s: %w: %w", key, ErrUnavailable, err)
	}
	i := Installation{Recovered: f["recovered"] != "", ShardMarkers: f["shard_markers"] != "" && isCluster(client)}
	i.ClusterID, i.Generation = f["cluster_id"], f["generation"]
	i.Recovering = f["recovering"] != ""
	i.Format, _ = strconv.Atoi(f["format"])
	i.AlwaysServed = f["always_served"] == servesBuckets
	if i.ShardMarkers && !i.Recovering {
		shards, _ := redisconn.ReadInstallations(ctx, client, redisconn.ShardMarkerKeys(namespace)...)
		i.ShardLost = slices.ContainsFunc(shards, func(s redisconn.Installation) bool { return s != i.Installation })
	}
	return i, nil
}

func isCluster(client rueidis.Client) bool { return client.Mode() == rueidis.ClientModeCluster }

// EnsureGeneration gives a claimed namespace a generation unless it has one.
func EnsureGeneration(ctx context.Context, client rueidis.Client, namespace string) (Installation, error) {
	return setGeneration(ctx, client, namespace, "")
}

func setGeneration(ctx context.Context, client rueidis.Client, namespace, mode string) (i Installation, err error) {
	key := metaKey(namespace)
	f, err := rueidis.NewLuaScript(generationLua).Exec(ctx, client, []string{key}, []string{mode}).AsStrSlice()
	if err == nil && f[0] == "" {
		err = errors.New("the marker has disappeared")
	}
	if err != nil {
		return i, fmt.Errorf("set the generation in %s: %w: %w", key, ErrUnavailable, err)
	}
	i.ClusterID, i.Generation = f[0], f[1]
	i.ShardMarkers = f[2] != "" && isCluster(client)
	return i, nil
}

// MarkShards copies the installation marker to every shard of a Cluster unless that was done, and then sets
// i.ShardMarkers.
func (i *Installation) MarkShards(ctx context.Context, client rueidis.Client, namespace string) error {
	if i.ShardMarkers || !isCluster(client) {
		return nil
	}
	var group errgroup.Group
	group.SetLimit(16)
	for _, key := range redisconn.ShardMarkerKeys(namespace) {
		group.Go(func() error {
			return setInstallationMarker(ctx, client, key, "", "cluster_id", i.ClusterID, "generation", i.Generation)
		})
	}
	err := group.Wait()
	if err == nil {
		err = setInstallationMarker(ctx, client, metaKey(namespace), i.Generation, "shard_markers", "1")
	}
	i.ShardMarkers = err == nil
	return err
}

func setInstallationMarker(ctx context.Context, client rueidis.Client, key, generation string, fields ...string) error {
	args := append([]string{generation}, fields...)
	done, err := rueidis.NewLuaScript(markerSetLua).Exec(ctx, client, []string{key}, args).AsBool()
	if err == nil && !done {
		err = errors.New("its generation has changed")
	}
	if err != nil {
		return fmt.Errorf("write %s: %w: %w", key, ErrUnavailable, err)
	}
	return nil
}

// Reclaim claims a Redis that lost its data for the cluster that was using it, when there is nothing to recover. Unlike
// Claim it tolerates the keys that running processes have written since the loss.
func Reclaim(ctx context.Context, client rueidis.Client, namespace, clusterID, createdBy string) error {
	key, args := metaKey(namespace), []string{strconv.Itoa(NewestFormat), clusterID, createdBy, ""}
	if err := newScripts().layout.Exec(ctx, client, []string{key}, args).Error(); err != nil {
		return fmt.Errorf("claim layout marker %s: %w: %w", key, ErrUnavailable, err)
	}
	_, err := EnsureGeneration(ctx, client, namespace)
	return err
}

// confirmEmpty takes the revision of a hash that was just read. If it is empty, confirmEmpty verifies that Redis was
// not flushed, because callers would otherwise conclude that topics, settings or ACLs were deleted.
func confirmEmpty(ctx context.Context, client rueidis.Client, key, revision string) error {
	if revision != "" {
		return nil
	}
	return verify(ctx, client, key)
}

func verify(ctx context.Context, client rueidis.Client, key string) error {
	if err := redisconn.Verify(ctx, client, key); err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return nil
}
