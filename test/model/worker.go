package model

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/storage/worker"
	"github.com/korvet-io/korvet/internal/storage/worker/compaction"
	"github.com/korvet-io/korvet/internal/storage/worker/copying"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
)

// storageWorker is a storage worker instance with its own Redis connections.
type storageWorker struct {
	copier *copying.Copier
	*worker.Storage
	localStore *redisstream.Store
	tier       *tier
	owner      string
	log        strings.Builder // warnings, the only place where per-partition failures are reported
}

// counters tallies background work. It is the storage workers' observer.
type counters struct {
	sealed, dropped, merged, trimmed, compacted, rewritten, dictionaries, archived atomic.Int64
	// maintenance operation -> *atomic.Int64
	upkeep sync.Map
}

func (d *counters) WorkerLeads(bool)            {}
func (d *counters) WorkerTicked(time.Duration)  {}
func (d *counters) WorkerFailed(string)         {} // the log has the details
func (d *counters) SegmentSealed()              { d.sealed.Add(1) }
func (d *counters) SegmentDropped()             { d.dropped.Add(1) }
func (d *counters) SegmentEvicted()             {}
func (d *counters) RecordsTrimmed(n int64)      { d.trimmed.Add(n) }
func (d *counters) BytesFreed(int64)            {}
func (d *counters) LocalBytes(map[string]int64) {}
func (d *counters) RedisFull(bool)              {}

func (d *counters) CompactionPassed(_ time.Duration, _, removed int64, _ error) {
	d.compacted.Add(removed)
}

func (d *counters) StreamRewritten(_ int64, err error) {
	if err == nil {
		d.rewritten.Add(1)
	}
}

func (d *counters) String() string {
	return fmt.Sprintf("%d segments sealed, %d dropped, %d merged, %d records trimmed, %d compacted, %d streams "+
		"rewritten, %d dictionaries, %d segments copied%s",
		d.sealed.Load(), d.dropped.Load(), d.merged.Load(), d.trimmed.Load(), d.compacted.Load(), d.rewritten.Load(),
		d.dictionaries.Load(), d.archived.Load(), d.upkeepText())
}

// startWorker starts a storage worker instance on the Redis at address.
func (w *world) startWorker(address string) *storageWorker {
	w.instances++
	k := &storageWorker{localStore: w.connectTo(address), owner: fmt.Sprintf("keeper/%06d", w.instances)}
	log := slog.New(slog.NewTextHandler(&k.log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	k.tier = w.openTier(log)
	helpers := w.startHelpers()
	w.helpers = append(w.helpers, helpers)
	copies := w.copierDependencies(k.localStore, k.tier, log)
	copies.Sharing = helpers.ownerSharing(k.tier)
	k.copier = copying.New(copies)
	maintainer := upkeep.New(upkeep.Dependencies{
		Redis: k.localStore, Times: k.tier, Settings: func() upkeep.Settings { return w.remote.upkeep },
		Observer: &w.done, Log: log, Now: w.clock, CompactRules: k.copier.CompactRules,
		Tables: func(topic uuid.UUID) (*tables.Table, bool) {
			entry, has := w.store.Tables.TableOf(topic)
			if !has {
				return nil, false
			}
			return k.tier.Table(entry), true
		},
	})
	k.Storage = worker.NewStorage(
		worker.Settings{Namespace: "korvet", Owner: k.owner, Tick: time.Minute, Lease: 2 * time.Minute},
		worker.Dependencies{
			Topics: w.store.Topics, TableList: w.store.Tables, Redis: k.localStore,
			Leases: leases.Store{Client: k.localStore.Client}, Dictionaries: dictionary.RedisStore{Local: k.localStore},
			Observer: &w.done, Log: log, Gone: w.isDead, Copier: k.copier, Maintainer: maintainer,
			Compactor: compaction.New(k.localStore, 1<<20, &w.done, log),
		},
	)
	return k
}

// copierDependencies returns the components of one process's copier.
func (w *world) copierDependencies(redis *redisstream.Store, t *tier, log *slog.Logger) copying.Dependencies {
	return copying.Dependencies{
		Redis: redis, Tables: copying.NewTables(t.Tier, w.store.Tables, remote.CreateTable),
		Settings: func() copying.Settings { return w.remote.copies },
		Observer: &w.done, Log: log, Version: "model", Objects: t.objects(), Schemas: t.Schemas,
		Keys: keyindex.New(w.remote.indexBytes),
		Dictionaries: dictionary.New(dictionarySettings(), dictionary.Dependencies{
			Store: dictionary.RedisStore{Local: redis}, Observer: nopObserver{}, Log: log, Now: time.Now,
			Alive: func(string, string) bool { return true },
		}),
	}
}

// killWorker stops the storage worker without releasing its lease, and marks it as known to be dead.
func (w *world) killWorker() {
	w.worker.localStore.Close()
	w.dead.Store(w.worker.owner, true)
}

// randomValueWarnings are expected in every program, because a topic with typed columns also gets random bytes.
var randomValueWarnings = []string{
	"because the value is not a JSON object", "because the registry does not have the value's schema",
}

// unexpectedWarnings returns the storage worker's log without the lines that the program expects.
func (w *world) unexpectedWarnings() string {
	lines := slices.DeleteFunc(slices.Collect(strings.Lines(w.worker.log.String())), isHelperWarning)
	expected := slices.Concat(randomValueWarnings, w.expectedWarnings)
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool {
		return slices.ContainsFunc(expected, func(text string) bool { return strings.Contains(line, text) })
	}), "")
}

// tick runs one complete tick of the storage worker.
func (w *world) tick() (Allowed, error) {
	w.advanceStoreClock()
	w.trace("the storage worker's tick")
	allowed, err := w.runRetention(true, func() error { return w.worker.RunOnce(w.ctx) })
	if warnings := w.unexpectedWarnings(); warnings != "" {
		err = errors.Join(err, errors.New(warnings))
	}
	if err != nil {
		return Allowed{}, fmt.Errorf("tick: %w", err)
	}
	if err := w.each(func(int) error {
		return errors.Join(w.checkBytes(), w.checkKept(), w.checkKeys(), w.checkDictionaries())
	}); err != nil {
		return Allowed{}, err
	}
	return Allowed{}, w.checkAll(allowed)
}

// allowIncomplete removes the lower bounds from allowed: the worker may have crashed or been fenced before it did
// anything.
func allowIncomplete(allowed []Allowed) {
	for i := range allowed {
		allowed[i].StartMin, allowed[i].MustLack = 0, nil
	}
}

// crashTick crashes a storage worker in the middle of its tick.
func (w *world) crashTick() (Allowed, error) {
	if w.topic.Config.RemoteStorage && w.rnd.IntN(2) == 0 {
		return w.crashAtStore()
	}
	limit := w.rnd.IntN(60)
	w.trace("the storage worker dies after %d commands of its tick", limit)
	allowed, err := w.runRetention(false, func() error {
		_, err := w.tickUntil(limit)
		return err
	})
	allowIncomplete(allowed)
	w.killWorker()
	w.worker = w.startWorker(w.uri.Address)
	if err == nil {
		err = w.each(func(int) error { return w.checkDictionaries() })
	}
	if err != nil {
		return Allowed{}, err
	}
	return Allowed{}, w.checkAll(allowed)
}

// staleTick runs a tick of a stale worker after a successor has taken over. The stale worker must be fenced from the
// partitions that its successor changed, and may only do work that is due on the others.
func (w *world) staleTick() (Allowed, error) {
	stale := w.worker
	defer stale.localStore.Close()
	w.dead.Store(stale.owner, true) // so that its lease is not waited for
	w.worker = w.startWorker(w.uri.Address)
	if _, err := w.tick(); err != nil {
		return Allowed{}, err
	}
	w.trace("the previous storage worker resumes")
	allowed, err := w.runRetention(false, func() error {
		err := stale.RunOnce(w.ctx)
		_, held := errors.AsType[*redisstream.HeldError](err) // it had not yet taken a lease
		if held || errors.Is(err, redisstream.ErrFenced) || errors.Is(err, leases.ErrLost) {
			return nil
		}
		return err
	})
	allowIncomplete(allowed)
	if err != nil {
		return Allowed{}, fmt.Errorf("stale worker's tick: %w", err)
	}
	return Allowed{}, w.checkAll(allowed)
}

// runRetention runs a step in which retention may delete records, checks its effect on the tiers, and returns each
// partition's allowed outcomes. If whole is set, the step must have finished all work that was due.
func (w *world) runRetention(whole bool, step func() error) ([]Allowed, error) {
	was := make([]tierView, len(w.parts))
	err := w.each(func(i int) (err error) {
		w.grown = 0
		was[i], err = w.readTiers()
		return err
	})
	if err != nil {
		return nil, err
	}
	before, err := w.now()
	if err != nil {
		return nil, err
	}
	if err := step(); err != nil {
		return nil, err
	}
	after, err := w.now()
	if err != nil {
		return nil, err
	}
	all := make([]Allowed, len(w.parts))
	return all, w.each(func(i int) (err error) {
		if !whole {
			if err := w.finishExpiry(); err != nil {
				return err
			}
		}
		if err := w.observeCompaction(before, after); err != nil {
			return err
		}
		if all[i], err = w.allowRetention(&was[i], before, after); err == nil {
			err = w.checkMove(&was[i], before, after, whole)
		}
		if err == nil && whole {
			err = w.checkTrimmed(&was[i], after)
		}
		return err
	})
}

// allowRetention returns the records that retention between before and after (Redis time) may delete and must delete.
func (w *world) allowRetention(was *tierView, before, after uint64) (allowed Allowed, err error) {
	allowed = Allowed{StartMax: w.log.First()} // the worker may discover a manual trim
	c := &w.topic.Config
	if c.Delete && c.RetentionMs >= 0 {
		allowed.StartMin = w.log.Expired(before - uint64(c.RetentionMs))
		allowed.StartMax = max(allowed.StartMax, w.log.FirstAppendedAt(after-uint64(c.RetentionMs)))
	}
	if c.KeepsHistory { // records expire once they are copied
		allowed.StartMin = min(allowed.StartMin, was.end)
	}
	if c.Delete && c.RetentionBytes >= 0 {
		err = w.allowRetentionBytes(&allowed, was, c.RetentionBytes)
	}
	if was.table != "" && !c.RemoteStorage && c.RemoteDeleteOnDisable { // the log start must move to the local start
		allowed.StartMax = max(allowed.StartMax, referencesEnd(&was.view))
		allowed.StartMin, allowed.StartMax = max(allowed.StartMin, was.view.LocalStart),
			max(allowed.StartMax, was.view.LocalStart)
	}
	w.allowCompaction(&allowed, before, after)
	return allowed, err
}

// allowRetentionBytes allows any log start that still leaves retention.bytes in the log.
func (w *world) allowRetentionBytes(allowed *Allowed, was *tierView, limit int64) error {
	bytes, err := w.liveBytes()
	byTime, rest := allowed.StartMax, sum(bytes)
	allowed.StartMax = w.log.End
	if was.table != "" && !w.topic.Config.RemoteStorage {
		return err
	}
	allowed.Start = func(start int64) error {
		if was.table != "" {
			rest = was.above(start) + w.grown
		}
		if start > byTime && rest < limit-w.sizeTolerance(limit) {
			return fmt.Errorf("the log starts at %d and %d bytes are left, retention.bytes is %d", start, rest, limit)
		}
		return nil
	}
	return err
}

// checkBytes checks that a complete tick left no more than retention.bytes allows.
func (w *world) checkBytes() error {
	bytes, err := w.liveBytes()
	c := &w.topic.Config
	if _, has := w.store.Tables.TableOf(w.topic.ID); err != nil || !c.Delete || c.RetentionBytes < 0 || has {
		return err
	}
	least, rest := c.RetentionBytes+w.sizeTolerance(c.RetentionBytes), sum(bytes)
	// segments with references are only dropped whole
	if view, err := w.external.ReadStatus(w.ctx, w.keys); err != nil || referencesEnd(&view) > 0 {
		return err
	}
	if len(bytes) == 1 && rest > least || len(bytes) > 1 && rest-bytes[0] >= least {
		return fmt.Errorf("%d bytes are left, of which %d in the oldest segment: retention.bytes is %d",
			rest, bytes[0], c.RetentionBytes)
	}
	return nil
}

func sum(list []int64) (total int64) {
	for _, n := range list {
		total += n
	}
	return total
}

// sizeTolerance is the tolerance of size-based retention. Redis stores many records per stream node, and their size is
// estimated from the mean.
func (w *world) sizeTolerance(limit int64) int64 {
	largest := w.largestBatch
	for _, r := range w.log.Records {
		largest = max(largest, len(r.Value))
	}
	return limit/10 + int64(2*largest) + 16<<10
}

// liveBytes returns the size of each of the partition's streams, oldest first, excluding records below the log start.
func (w *world) liveBytes() ([]int64, error) {
	view, err := w.external.ReadStatus(w.ctx, w.keys)
	if err != nil {
		return nil, err
	}
	bytes, err := w.weigh(&view)
	if err != nil {
		return nil, err
	}
	for i, s := range view.Segments {
		all, below := s.Last-s.Base+1, max(0, view.LogStart-s.Base)
		bytes[i] -= bytes[i] * min(below, all) / all
	}
	return bytes, nil
}

// checkKept checks that a complete tick left nothing below the log start in Redis.
func (w *world) checkKept() error {
	view, err := w.external.ReadStatus(w.ctx, w.keys)
	if err != nil {
		return err
	}
	start := view.LogStart
	// table maintenance may have raised the log start after the worker read Redis
	if w.topic.Config.RemoteStorage || w.off() && view.Layout == record.SharedLayout {
		start = min(start, w.log.Start)
	}
	for _, s := range view.Segments {
		if s.Last < start {
			return fmt.Errorf("after the tick segment %d still exists and ends at %d, and the log starts at %d",
				s.Number, s.Last, view.LogStart)
		}
	}
	ids, err := w.external.ReadStatuses(w.ctx, []redisstream.Keys{w.keys})
	if err == nil {
		err = ids[0].Err
	}
	if err != nil {
		return err
	}
	if g := ids[0]; g.Length > 0 && int64(g.First.Seq) < start {
		return fmt.Errorf("after the tick the open stream starts at %d, the log at %d", g.First.Seq, g.LogStart)
	}
	return nil
}
