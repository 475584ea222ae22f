package model

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/topicbucket"
)

// restart gracefully restarts the active broker, and continues with either broker.
func (w *world) restart() (Allowed, error) {
	if err := w.restartBroker(); err != nil {
		return Allowed{}, err
	}

	if w.rnd.IntN(2) == 0 {
		w.active = 1 - w.active
		w.trace("continue with broker %d", w.active+1)
	}
	return Allowed{}, w.lead()
}

func (w *world) restartBroker() error {
	w.trace("restart broker %d", w.active+1)
	if err := w.broker().stop(w.ctx); err != nil {
		return fmt.Errorf("stop broker: %w", err)
	}
	w.brokers[w.active] = w.startBroker(w.active + 1)
	return nil
}

// takeOver switches to the other broker while the leader keeps running, so the leader's lease must expire first.
func (w *world) takeOver() (Allowed, error) {
	w.active = 1 - w.active
	w.trace("take over by broker %d", w.active+1)
	return Allowed{}, w.lead()
}

// lead makes the active broker the leader by producing one record to it. unknown is a batch with an unknown outcome:
// either all or none of it precedes that record.
func (w *world) lead(unknown ...Record) error {
	p, records, opt := w.randomProducer(), w.records()[:1], w.options()
	w.trace("produce %s by producer %d, sequence %d", describe(records), p.id, p.sequence)
	got, err := w.broker().deliver(w.ref, records, p.identity, opt)
	switch {
	case err != nil:
		return fmt.Errorf("producer %d: %w", p.id, err)
	case got.Duplicate:
		return errors.New("a new batch was reported as a duplicate")
	case len(unknown) > 0 && got.BaseOffset == w.log.End+int64(len(unknown)):
		if err := w.log.Append(w.log.End, unknown); err != nil {
			return err
		}
	}
	if err := w.acknowledged(p, records, got); err != nil {
		return err
	}
	return w.learnAppendTimes()
}

// crash kills the active broker while a batch is in flight. The producer resolves the outcome after the restart.
func (w *world) crash() (Allowed, error) {
	p, old := w.randomProducer(), w.broker()
	records, opt := w.records(), w.options()
	w.trace("produce %s by producer %d, sequence %d", describe(records), p.id, p.sequence)
	done, err := old.send(w.ref, records, p.identity, opt)
	if err != nil {
		return Allowed{}, err
	}
	w.trace("kill broker %d meanwhile", w.active+1)
	old.crash()
	if w.rnd.IntN(3) > 0 { // the file lock proves that it is dead, so its lease need not expire
		w.dead.Store(old.owner, true)
		w.trace("it is known to be dead")
	}
	w.brokers[w.active] = w.startBroker(w.active + 1)
	return Allowed{}, w.resolveOutcome(p, records, opt, <-done)
}

// restartRedis kills Redis while a batch is in flight and restarts it from its AOF. No acknowledged record may be lost.
func (w *world) restartRedis() (Allowed, error) {
	p, b := w.randomProducer(), w.broker()
	records, opt := w.records(), w.options()
	w.trace("produce %s by producer %d, sequence %d", describe(records), p.id, p.sequence)
	done, err := b.send(w.ref, records, p.identity, opt)
	if err != nil {
		return Allowed{}, err
	}
	w.trace("restart redis meanwhile")
	if err := w.killRedis(); err != nil {
		return Allowed{}, err
	}
	return Allowed{}, w.resolveOutcome(p, records, opt, <-done)
}

// killRedis kills Redis, and waits until it is back with the contents of its AOF.
func (w *world) killRedis() error {
	w.server.Kill()
	w.server.Restart()
	for deadline := time.Now().Add(retryTimeout); ; time.Sleep(5 * time.Millisecond) {
		_, err := w.now()
		for _, localStore := range []*redisstream.Store{w.external, w.worker.localStore} {
			_, failed := localStore.ReadStatus(w.ctx, w.keys)
			err = errors.Join(err, failed)
		}
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("reach redis again: %w", err)
		}
	}
}

// resolveOutcome resolves the outcome of an interrupted batch. An idempotent producer resends it; for other producers
// the batch may or may not be in the log.
func (w *world) resolveOutcome(p *producer, records []Record, opt partition.AppendOptions, o outcome) error {
	if o.err != nil && p.id < 0 {
		if opt.LogAppendTime {
			setTime(records, unknownTime)
		}
		return w.lead(records...)
	}
	if o.err != nil {
		o.got, o.err = w.broker().deliver(w.ref, records, p.identity, opt)
	}
	if o.err != nil {
		return fmt.Errorf("producer %d: %w", p.id, o.err)
	}
	if err := w.acknowledged(p, records, o.got); err != nil {
		return err
	}
	return w.lead()
}

// roll seals the open segment without the owner's knowledge, as the worker does.
func (w *world) roll() (Allowed, error) {
	view, err := w.external.ReadStatus(w.ctx, w.keys)
	if err != nil {
		return Allowed{}, err
	}
	fence, err := w.fence()
	if err != nil {
		return Allowed{}, err
	}
	claim := redisstream.Claim{TopicID: w.topicID(), Fence: fence}
	_, rolled, err := w.external.Roll(w.ctx, w.keys, claim, view.Open)
	if errors.Is(err, redisstream.ErrNotOpen) { // the partition has not been written yet
		err = nil
	}
	w.trace("roll segment %d: %t", view.Open, rolled)
	return Allowed{}, err
}

// fence is the newest worker's fence number; 0: none has run yet.
func (w *world) fence() (int64, error) {
	field := fmt.Sprint("b:", topicbucket.Of(w.ref.Topic)) // one worker's buckets can have different numbers
	if held, err := w.redis.Do(w.ctx,
		w.redis.B().Hget().Key("korvet:storage:worker").Field(field).Build()).ToString(); err == nil {
		number, _, _ := strings.Cut(held, " ")
		return strconv.ParseInt(number, 10, 64)
	}
	fence, err := w.redis.Do(w.ctx, w.redis.B().Hget().Key("korvet:storage:worker").Field("fence").Build()).AsInt64()
	if rueidis.IsRedisNil(err) {
		return 0, nil
	}
	return fence, err
}

func (w *world) topicID() string { return w.ref.TopicID() }

// deleteRecords requests a random log start, sometimes out of range.
func (w *world) deleteRecords() (Allowed, error) {
	offset := w.log.Start - 2 + w.rnd.Int64N(w.log.End-w.log.Start+5)
	if w.rnd.IntN(3) > 0 { // usually delete little, or programs would have no records left
		offset = w.log.Start + w.rnd.Int64N(min(20, w.log.End-w.log.Start)+1)
	}
	w.trace("delete records before %d", offset)
	start, err := w.broker().DeleteBefore(w.ctx, w.ref, offset)
	if offset > w.log.End || offset < -1 {
		if !errors.Is(err, partition.ErrOffsetOutOfRange) {
			return Allowed{}, fmt.Errorf("delete before %d of [%d, %d]: %w", offset, w.log.Start, w.log.End, err)
		}
		return Allowed{}, nil
	}
	if err != nil {
		return Allowed{}, err
	}
	if offset == -1 {
		offset = w.log.End
	}
	w.log.StartAt(offset)
	if start != w.log.Start {
		err = fmt.Errorf("returned log start %d, want %d", start, w.log.Start)
	}
	return Allowed{}, err
}

// trimManually runs XTRIM on the open segment, by count or by id, as an operator might with redis-cli.
func (w *world) trimManually() (Allowed, error) {
	length, err := w.redis.Do(w.ctx, w.redis.B().Xlen().Key(w.keys.Stream).Build()).AsInt64()
	if err != nil || length == 0 {
		return Allowed{}, err
	}
	count := min(w.rnd.Int64N(length+1), 1+w.rnd.Int64N(30))
	entries, err := w.entries(w.keys.Stream)
	if err != nil {
		return Allowed{}, err
	}
	gone := map[int64]bool{}
	for _, e := range entries[:count] {
		for offset := e.FirstOffset; offset <= e.LastOffset; offset++ {
			gone[offset] = true
		}
	}
	trim := []string{"XTRIM", w.keys.Stream, "MAXLEN", strconv.FormatInt(length-count, 10)}
	if count < length && w.rnd.IntN(2) == 0 {
		trim = []string{"XTRIM", w.keys.Stream, "MINID", entries[count].ID.String()}
	}
	w.trace("by hand: %v", trim)
	if err := w.redis.Do(w.ctx, w.redis.B().Arbitrary(trim...).Build()).Error(); err != nil {
		return Allowed{}, err
	}
	w.log.Trim(gone)
	return Allowed{StartMax: w.log.First()}, nil // the log start may stay, but must not pass a remaining record
}

// entryList collects entries. Their ids, offsets and sizes stay valid.
type entryList []redisstream.Entry

func (l *entryList) PutEntry(e *redisstream.Entry) bool {
	*l = append(*l, *e)
	return true
}

// entries lists a stream's entries, oldest first.
func (w *world) entries(stream string) (list entryList, err error) {
	_, err = w.external.Range(w.ctx, stream, redisstream.ID{}, true, math.MaxInt32, &list)
	return list, err
}
