package metadata

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// Claim claims a namespace for a cluster unless it has an owner, and returns the owner's cluster id. It only claims an
// empty namespace; otherwise the error names the conflicting key and the remedy.
func Claim(ctx context.Context, client rueidis.Client, namespace, clusterID, createdBy string) (string, error) {
	id, recovering, err := claim(ctx, client, namespace, clusterID, createdBy, false)
	if err == nil && recovering {
		err = fmt.Errorf("check namespace %s: %w", namespace, ErrRecovering)
	}
	if err != nil {
		return "", err
	}
	return id, nil
}

// ErrRecovering means that a recovery of the namespace has begun and not finished.
var ErrRecovering = errors.New(
	"a recovery of this Redis is unfinished: run korvet recover again, with the same settings")

// claim is like Claim, but also accepts a namespace under recovery. With recovery set, it marks a recovery as begun.
func claim(
	ctx context.Context, client rueidis.Client, namespace, clusterID, createdBy string, recovery bool,
) (id string, recovering bool, err error) {
	key := metaKey(namespace)
	kind, err := keyType(ctx, client, key)
	partial := recovery && isCluster(client) // only the installation marker's shard may have been lost
	if err == nil && kind == "none" && !partial {
		var found string
		found, err = findForeignKey(ctx, client, namespace, recovery)
		if err == nil && found != "" {
			// Another broker may have claimed the namespace meanwhile.
			kind, err = keyType(ctx, client, key)
			if err == nil && kind == "none" {
				return "", false, foreignKeyError(namespace, found, "already exists")
			}
		}
	}
	if err != nil {
		return "", false, err
	}
	if kind != "none" && kind != "hash" {
		return "", false, foreignKeyError(namespace, key, "is a "+kind)
	}
	mode := "new"
	if recovery {
		mode = "1"
	}
	args := []string{strconv.Itoa(NewestFormat), clusterID, createdBy, mode}
	reply, err := newScripts().layout.Exec(ctx, client, []string{key}, args).AsStrSlice()
	if err != nil {
		return "", false, fmt.Errorf("claim layout marker %s: %w: %w", key, ErrUnavailable, err)
	}
	format, err := strconv.Atoi(reply[0])
	if err != nil || reply[1] == "" {
		return "", false, foreignKeyError(namespace, key, "has no layout format and cluster id")
	}
	if err := checkFormat(namespace, format); err != nil {
		return "", false, err
	}
	return reply[1], reply[2] == "1", nil
}

// ClaimMessages claims the namespace in a separate Redis for messages. It fails if another cluster owns it.
func ClaimMessages(ctx context.Context, client rueidis.Client, namespace, clusterID, createdBy string) error {
	owner, err := Claim(ctx, client, namespace, clusterID, createdBy)
	if err != nil {
		return err
	}
	if owner != clusterID {
		return fmt.Errorf("check namespace %s of the Redis for messages: it belongs to cluster %s, not to %s: "+
			"point korvet.storage.local.redis and korvet.redis at servers of the same cluster, "+
			"or choose another korvet.namespace", namespace, owner, clusterID)
	}
	return nil
}

// metaKey returns the key of the namespace's marker.
func metaKey(namespace string) string { return redisconn.InstallationKey(namespace) }

// UsersKey returns the key of the hash of users. It may exist before the namespace is claimed: if creating the first
// user claimed the namespace, a broker would not notice that Redis lost its data and needs a recovery.
func UsersKey(namespace string) string { return namespace + ":users" }

// AuditKey returns the key of the audit entries that commands have left for the brokers. Like the users, it may exist
// before the namespace is claimed.
func AuditKey(namespace string) string { return namespace + ":audit" }

// InUse reports whether the namespace is claimed or has users.
func InUse(ctx context.Context, client rueidis.Client, namespace string) (bool, error) {
	for _, key := range []string{metaKey(namespace), UsersKey(namespace)} {
		if kind, err := keyType(ctx, client, key); err != nil || kind == "hash" {
			return err == nil, err
		}
	}
	return false, nil
}

func keyType(ctx context.Context, client rueidis.Client, key string) (string, error) {
	kind, err := client.Do(ctx, client.B().Type().Key(key).Build()).ToString()
	if err != nil {
		return "", fmt.Errorf("read layout marker %s: %w: %w", key, ErrUnavailable, err)
	}
	return kind, nil
}

// transientKeys are the prefixes of the keys that a running process may write after a FLUSHALL, before it notices.
var transientKeys = []string{
	":broker:", ":storage:worker", ":storage:activity", ":storage:remote-log:",
	":storage:table", ":storage:zdict", ":storage:scratch:", ":storage:state:", ":storage:segments:",
	":storage:losses", ":storage:swept", ":storage:stops",
}

// findForeignKey returns a key that prevents claiming the namespace, or "". It ignores the keys that creating a user
// writes, and for a recovery also transientKeys. It scans the whole Redis, but only when a namespace is first claimed.
func findForeignKey(ctx context.Context, client rueidis.Client, namespace string, recovery bool) (string, error) {
	for _, node := range client.Nodes() {
		for cursor := uint64(0); ; {
			scan := node.B().Scan().Cursor(cursor).Match(redisconn.NamespacePattern(namespace)).Count(1000).Build()
			entry, err := node.Do(ctx, scan).AsScanEntry()
			if err != nil {
				return "", fmt.Errorf("scan namespace %s: %w: %w", namespace, ErrUnavailable, err)
			}
			for _, key := range entry.Elements {
				hasPrefix := func(prefix string) bool { return strings.HasPrefix(key, namespace+prefix) }
				if recovery && slices.ContainsFunc(transientKeys, hasPrefix) {
					continue
				}
				aboutReplicas := strings.HasPrefix(key, redisconn.ReplicationCounterKey(namespace)) ||
					strings.HasPrefix(key, redisconn.ReplicaCountKey(namespace)) || key == redisconn.ElectionEpochKey(namespace)
				if key != UsersKey(namespace) && key != AuditKey(namespace) && !aboutReplicas {
					return key, nil
				}
			}
			cursor = entry.Cursor
			if cursor == 0 {
				break
			}
		}
	}
	return "", nil
}

func foreignKeyError(namespace, key, problem string) error {
	return fmt.Errorf("check namespace %s: key %s %s and is not in korvet's format (another product's data?): "+
		"choose another korvet.namespace or another Redis; remove the keys %s:* only if no application needs them",
		namespace, key, problem, namespace)
}
