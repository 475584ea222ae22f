package erasecommand

import (
	"context"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"
)

// checkTombstones reads the records that delete their keys from a compacted topic, which consumers get and a DELETE does
// not see. Delete events have a place of their own, since an operator who accepts that keys remain has not accepted rows.
func (s *survey) checkTombstones(ctx context.Context, files fileSet) error {
	var tombstones, events [verdicts]rowList
	hasKeys := false
	err := s.scan(ctx, s.state, s.checks, files, func(v verdict, r *kgo.Record) error {
		hasKeys = true
		if r.Value == nil {
			tombstones[v].add(r.Partition, r.Offset)
		} else {
			events[v].add(r.Partition, r.Offset)
		}
		return nil
	})
	if err != nil {
		return err
	}

	s.addDeleteEvents(&events)
	if hasKeys {
		s.addTombstones(&tombstones)
	}
	return nil
}

func (s *survey) addDeleteEvents(found *[verdicts]rowList) {
	var what string
	switch {
	case found[matching].count > 0:
		what = found[matching].describe("matching delete events, which can hold the whole deleted row")
	case found[similar].count > 0:
		what = found[similar].describe("delete events that have what you seek in another field, spelling or encoding")
	case found[unreadable].count > 0:
		what = found[unreadable].describe("delete events that the check cannot read")
	case found[unrelated].count > 0 && len(s.checks) == 0:
		what = "delete events, which a DELETE does not see, may hold the whole rows; --filter or --search checks them"
	default:
		return
	}

	s.addExpiring(PlaceDeleteEvents, what, "replace each with a tombstone for its key, in its partition, or wait for "+
		"delete.retention.ms; then repeat the command")
}

func (s *survey) addTombstones(found *[verdicts]rowList) {
	var what string
	switch {
	case !s.checks.readKeys():
		what = "tombstones, which a DELETE does not see, may have the keys; " +
			"--search checks them, as does a --filter that names the key"
	case found[matching].count > 0:
		what = found[matching].describe("matching tombstones")
	case found[similar].count > 0:
		what = found[similar].describe("tombstones with a similar key")
	case found[unreadable].count > 0:
		what = found[unreadable].describe("tombstones whose key cannot be read")
	default:
		return
	}

	s.addExpiring(PlaceTombstones, what, "consumers need them for delete.retention.ms; repeat the command after that")
}

// addExpiring reports records that compaction removes after delete.retention.ms.
func (s *survey) addExpiring(place, what, ends string) {
	left := s.add(place, what, ends)
	c := &s.Topic.Config
	expires := c.DeleteRetentionMs < math.MaxInt64/2 // A longer time stands for forever, and would overflow.
	if c.Compact && expires {
		left.EndsMs = s.erasure.StageMs + c.DeleteRetentionMs + c.DeleteRetentionMs/4 // They expire by the file.
	}
}
