package compaction

import (
	"context"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// sweepEntry decides which records of an entry stay, and reports whether it could read the entry.
func (p *pass) sweepEntry(e *redisstream.Entry, aborted bool) bool {
	before := len(p.toRemove)
	stays := true
	switch {
	case aborted:
		stays = false
		p.removed += e.LastOffset - e.FirstOffset // removing the entry counts one more
	case e.Kind == redisstream.ControlEntry:
		stays = p.sweepMarker(e)
	case e.Kind == redisstream.RecordEntry:
		stays = p.sweepRecord(&e.Record)
	case !p.sweepBatch(e):
		return false
	}
	if !stays {
		p.toRemove = append(p.toRemove, e.ID)
	}
	if e.Txn.Transactional && len(p.toRemove) == before {
		p.awaitingMarker[e.Txn.ProducerID] = true
	}
	return true
}

// sweepMarker reports whether a marker stays: while its transaction has records, and at least as long as a tombstone.
// Aborted records go in the first pass over them, so a consumer that has read one has delete.retention.ms to reach the
// marker.
func (p *pass) sweepMarker(e *redisstream.Entry) bool {
	id := e.Control.ProducerID
	if !p.awaitingMarker[id] && !p.keepsTombstone(e.LastOffset) {
		return false
	}
	delete(p.awaitingMarker, id)
	p.kept++
	if !e.Control.Commit {
		p.firstAbort = min(p.firstAbort, e.LastOffset)
	}
	return true
}

// trimAborts removes from the abort index the transactions whose markers were removed. It must run after the
// checkpoint, because only a successful checkpoint proves that no roll hid records from the pass.
func (p *pass) trimAborts(ctx context.Context) error {
	if oldest := p.status.OldestAbort; oldest == 0 || oldest >= p.firstAbort {
		return nil
	}
	return p.localStore.TrimAborts(ctx, p.redis.Keys, p.redis.Claim, p.firstAbort)
}
