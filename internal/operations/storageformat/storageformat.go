// Package storageformat raises the storage format of an installation, but never while a broker or worker that does not
// support the new format is known to run. See docs/adr/format-version.md.
package storageformat

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
)

// Installation is a namespace in its Redis servers.
type Installation struct {
	Metadata, Messages rueidis.Client // they may be the same
	Namespace          string
	Stale              time.Duration // a broker without a heartbeat for this long counts as dead
}

// Process is a broker or worker whose registration or lease has not expired. It may have died since it renewed that.
type Process struct {
	Name string        // such as "broker 1 at host:9092"
	Left time.Duration // until it expires

	renewal int64 // changes whenever the process renews its registration or lease
}

// Survey lists the processes that do not support a format, at one moment.
type Survey struct {
	TooOld []Process
	// Lagging says that a live broker does not use the format yet.
	Lagging bool

	oldBrokers []metadata.Node // including the silent ones
}

// Survey compares the registered brokers and workers with a format.
func (i Installation) Survey(ctx context.Context, format int) (Survey, error) {
	brokers, err := metadata.ReadBrokers(ctx, i.Metadata, i.Namespace, i.Stale)
	if err != nil {
		return Survey{}, err
	}
	fields, err := i.Messages.Do(ctx, i.Messages.B().Hgetall().Key(leases.Key(i.Namespace)).Build()).AsStrMap()
	if err != nil {
		return Survey{}, fmt.Errorf("list workers: %w: %w", metadata.ErrUnavailable, err)
	}

	var s Survey
	s.Lagging = slices.ContainsFunc(brokers.Live, func(n metadata.Node) bool { return n.Format < format })

	supportsFormat := func(n metadata.Node) bool { return n.MaxFormat >= format }
	live := slices.DeleteFunc(brokers.Live, supportsFormat)
	s.oldBrokers = slices.Concat(live, slices.DeleteFunc(brokers.Silent, supportsFormat))
	for _, n := range live {
		age := time.Duration(max(0, brokers.NowMs-n.SeenMs)) * time.Millisecond
		name := fmt.Sprintf("broker %d at %s:%d", n.ID, n.Host, n.Port)
		s.TooOld = append(s.TooOld, Process{Name: name, Left: i.Stale - age, renewal: n.SeenMs})
	}

	// A broker's own worker is judged by that broker's registration.
	for _, w := range leases.ParseWorkers(fields) {
		left := time.Duration(w.UntilMs-brokers.NowMs) * time.Millisecond
		if leases.Standalone(w.Owner) && w.NewestFormat() < format && left > 0 {
			s.TooOld = append(s.TooOld, Process{Name: "worker " + w.Owner, Left: left, renewal: w.UntilMs})
		}
	}
	return s, nil
}

// Raise raises the format of a cluster, given a survey for that format whose old processes all count as dead. Their
// brokers are superseded first: if one woke up, it would be given partitions that it cannot open.
func (i Installation) Raise(ctx context.Context, clusterID string, format int, s Survey) error {
	for _, n := range s.oldBrokers {
		if err := metadata.Supersede(ctx, i.Metadata, i.Namespace, n); err != nil {
			return err
		}
	}

	// Raising would create a missing marker, and thereby hide that the Redis for messages has lost its data.
	messages, err := metadata.ReadInstallation(ctx, i.Messages, i.Namespace)
	if err == nil && messages.ClusterID != "" {
		err = metadata.RaiseFormat(ctx, i.Messages, i.Namespace, clusterID, format)
	}
	if err != nil {
		return err
	}
	return metadata.RaiseFormat(ctx, i.Metadata, i.Namespace, clusterID, format) // Brokers act on this marker.
}
