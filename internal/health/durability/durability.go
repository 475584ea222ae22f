// Package durability describes how safe an installation's acknowledged writes are: the replicas of each Redis primary,
// or the members of a replicated cluster, the failures that they cover, and the losses that no operator has
// acknowledged.
package durability

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// Source is the Redis of an installation.
type Source struct {
	Namespace string
	Stale     time.Duration // korvet.broker.stale-after
	Metadata  rueidis.Client
	Messages  rueidis.Client // nil if that is the Redis for metadata
	Peers     PeerSource     // nil unless it is a replicated cluster
}

// Report is the durability of an installation. Its lists are never nil.
type Report struct {
	Survives  string          `json:"survives" doc:"One sentence that says which failures the installation survives."`
	Primaries []Primary       `json:"primaries"`
	Losses    []metadata.Loss `json:"losses" doc:"Those that no operator has acknowledged, oldest first."`
	Peers     *Peers          `json:"peers,omitempty" doc:"Only in a replicated cluster."`
}

func newReport() *Report { return &Report{Primaries: []Primary{}, Losses: []metadata.Loss{}} }

// Server returns the address to show for a Redis. Clients know the primary of a replicated cluster only by the list of
// all members.
func (r *Report) Server(address string) string {
	if r.Peers == nil {
		return address
	}
	return cmp.Or(r.Peers.Primary, address)
}

// Primary is a Redis primary with its replicas.
type Primary struct {
	Address  string    `json:"address"`
	Expected int       `json:"expected_replicas"`
	Minimum  int       `json:"min_replicas" doc:"The fewest replicas that must have an acknowledged write."`
	Replicas []Replica `json:"replicas"`

	noWait    bool // the server refuses WAIT
	halfMayGo bool // half of the servers may continue, if witnesses agree
	witnesses bool // Sentinel or Cluster can say whether it is still the primary
	aof       bool
	noAOF     bool // unlike !aof, this is false if the server does not tell
	waitAOF   bool
}

// States of a replica.
const (
	InSync  = "in sync"
	Syncing = "syncing"
	Silent  = "silent"
)

// Replica is a replica as its primary sees it.
type Replica struct {
	Address    string `json:"address" doc:"Empty if the provider hides it."`
	State      string `json:"state" doc:"in sync, syncing or silent."`
	LagBytes   int64  `json:"lag_bytes" doc:"What it has not reported yet. An idle replica reports once a second."`
	LagSeconds int    `json:"lag_seconds" doc:"Since its last report."`
}

// Read describes the installation. After an error the report has what could be read.
func (s Source) Read(ctx context.Context) (*Report, error) {
	if s.Peers == nil {
		return s.readRedis(ctx)
	}
	cluster, err := s.Peers.Read(ctx)
	if err != nil {
		r := newReport()
		r.Survives = "Which failures this cluster survives is not known, because no member responds."
		return r, err
	}
	if cluster.Problem != "" {
		return cluster.Report(), nil
	}
	r, err := s.readRedis(ctx)
	r.Peers = cluster
	r.Survives = cluster.Survives()
	for i := range r.Primaries {
		r.Primaries[i].Address = cluster.Primary
	}
	return r, err
}

func (s Source) readRedis(ctx context.Context) (*Report, error) {
	nodes := s.Metadata.Nodes()
	if s.Messages != nil {
		maps.Copy(nodes, s.Messages.Nodes())
	}
	var primaries []Primary
	var primaryErr error
	var reading sync.WaitGroup
	reading.Go(func() { primaries, primaryErr = readPrimaries(ctx, nodes) })
	losses, lossErr := metadata.ReadLosses(ctx, s.Metadata, s.Namespace)
	brokers, brokerErr := metadata.ReadBrokers(ctx, s.Metadata, s.Namespace, s.Stale)
	reading.Wait()

	r := newReport()
	r.Losses = append(r.Losses, losses...)
	r.Primaries = append(r.Primaries, primaries...)
	r.Survives = "Which failures this installation survives is not known, because a Redis primary does not respond."
	if primaryErr == nil && len(primaries) > 0 {
		r.Survives = survives(r.weakest(), len(brokers.Live))
	}
	return r, errors.Join(primaryErr, cmp.Or(lossErr, brokerErr))
}

// readPrimaries returns those that respond, in the order of their addresses.
func readPrimaries(ctx context.Context, nodes map[string]rueidis.Client) (responding []Primary, _ error) {
	addresses := slices.Sorted(maps.Keys(nodes))
	primaries, failures := make([]Primary, len(addresses)), make([]error, len(addresses))
	var reading sync.WaitGroup
	for i, address := range addresses {
		reading.Go(func() { primaries[i], failures[i] = readPrimary(ctx, address, nodes[address]) })
	}
	reading.Wait()

	for i, p := range primaries {
		if failures[i] == nil {
			responding = append(responding, p)
		}
	}
	return responding, errors.Join(failures...)
}

func readPrimary(ctx context.Context, address string, node rueidis.Client) (Primary, error) {
	replication, err := redisconn.ReadReplication(ctx, node)
	if err != nil {
		return Primary{}, fmt.Errorf("read the replicas of %s: %w", address, err)
	}
	persistence, _ := node.Do(ctx, node.B().Info().Section("persistence").Build()).ToString() // it may be hidden
	o := redisconn.OptionsOf(node)
	p := Primary{
		Address: address, Expected: replication.Known, Minimum: replication.Minimum, Replicas: []Replica{},
		noWait:    replication.NoWait != nil,
		halfMayGo: o.Durability.MinReplicas < 0 && replication.Known%2 == 1,
		witnesses: o.Cluster || o.Sentinel.Master != "",
		aof:       redisconn.InfoField(persistence, "aof_enabled") == "1",
		noAOF:     redisconn.InfoField(persistence, "aof_enabled") == "0",
		waitAOF:   o.WaitsForDisk(),
	}
	for _, r := range replication.Replicas {
		state := InSync
		if !r.Online {
			state = Syncing
		} else if !r.Responding() {
			state = Silent
		}
		p.Replicas = append(p.Replicas, Replica{r.Address, state, r.LagBytes, r.LagSeconds})
	}
	return p, nil
}

// Replicated reports whether any primary has replicas, or should have.
func (r *Report) Replicated() bool {
	return slices.ContainsFunc(r.Primaries, func(p Primary) bool { return len(p.Replicas)+p.Expected > 0 })
}

// InSync counts the replicas that are in sync.
func (p Primary) InSync() int {
	n := 0
	for _, r := range p.Replicas {
		if r.State == InSync {
			n++
		}
	}
	return n
}

// Missing counts the replicas that the primary should have, and does not list.
func (p Primary) Missing() int { return max(0, p.Expected-len(p.Replicas)) }
