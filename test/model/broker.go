package model

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/util/buffer"
)

// broker is one broker's partition manager, with its own Redis connections.
type broker struct {
	*partition.Manager
	localStore   *redisstream.Store
	pages        *interruptibleReads // wraps localStore
	dictionaries *dictionary.Registry
	remote       *remote.Reader
	owner        string
	fresh        bool // just started, so it has nothing cached
	end          context.CancelFunc
	log          errorLog
}

// errorLog collects a broker's error log. No error is expected while only korvet writes to Redis.
type errorLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (c *errorLog) Write(line []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.text.Write(line)
}

func (c *errorLog) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.text.Reset()
}

func (c *errorLog) err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.text.Len() == 0 {
		return nil
	}
	return errors.New("a broker logged errors: " + c.text.String())
}

// nopObserver is an observer that discards all events.
type nopObserver struct{}

func (nopObserver) DictionaryTrained(string) {}

// brokerView is what a broker knows of the world's topics and of the other brokers.
type brokerView struct {
	partition.UniformTopics
	partition.Standalone
	w *world
}

func (v brokerView) Tiered(ref partition.Ref) bool {
	return v.w.store.Tables.TableMayHave(ref.ID, ref.Partition)
}

func (v brokerView) OwnerDead(owner string) bool { return v.w.isDead(owner) }

// lease is short, so that a takeover need not wait long.
const lease = 100 * time.Millisecond

// startBroker starts a broker instance. With a tiny cache, it reads even its own writes from Redis.
func (w *world) startBroker(id int) *broker { return w.startBrokerWith(id, nil) }

// startBrokerWith starts a broker on the given clock, or on the real one if that is nil.
func (w *world) startBrokerWith(id int, clock *partition.Clock) *broker {
	w.instances++
	b := &broker{localStore: w.connectTo(w.uri.Address), owner: fmt.Sprintf("%d/%06d", id, w.instances)}
	settings := partition.NewSettings(config.Defaults())
	settings.Owner, settings.Lease, settings.TailCacheBytes = b.owner, lease, w.cacheBytes
	settings.RemoteMaxWait = time.Minute // reads must wait for the remote tier, not return empty
	log := slog.New(slog.NewTextHandler(&b.log, &slog.HandlerOptions{Level: slog.LevelError}))
	b.dictionaries = dictionary.New(dictionarySettings(), dictionary.Dependencies{
		Store: dictionary.RedisStore{Local: b.localStore}, Observer: nopObserver{}, Log: log, Now: time.Now,
		Alive: func(string, string) bool { return true },
	})
	var ctx context.Context
	ctx, b.end = context.WithCancel(w.ctx)
	go b.dictionaries.Run(ctx)
	b.remote = remote.NewReader(w.openTier(log).Tier, w.remote.reads, nil)
	b.pages = &interruptibleReads{Store: b.localStore}
	d := partition.Dependencies{
		LocalStore: b.pages, Remote: b.remote, Topics: brokerView{w: w}, Cluster: brokerView{w: w},
		Dictionaries: b.dictionaries, Log: log, Clock: clock,
	}
	d.L0 = w.openL0(ctx, log)
	b.Manager = partition.NewManager(settings, d)
	return b
}

// dictionarySettings make brokers find published dictionaries quickly. A program is too short for brokers to train
// their own.
func dictionarySettings() dictionary.Settings {
	s := dictionary.NewSettings(config.Defaults())
	s.Poll = 20 * time.Millisecond
	return s
}

// connectTo opens connections to the Redis at an address.
func (w *world) connectTo(address string) *redisstream.Store {
	o := w.uri
	o.Address = address
	o.WriteConnections, o.ReadConnections, o.DialTimeout = 1, 2, time.Minute
	return redisstream.NewStore(redisio.Open(o, slog.New(slog.DiscardHandler)))
}

// stop shuts the broker down gracefully.
func (b *broker) stop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	defer b.end()
	err := b.Close(ctx)
	b.localStore.Close()
	return err
}

// crash simulates kill -9: requests already sent may arrive, but their replies are lost.
func (b *broker) crash() {
	b.end()
	b.localStore.Close()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = b.Close(ctx) // the error only says that pending work was abandoned
}

// outcome is the result of an append.
type outcome struct {
	got partition.Appended
	err error
}

// send appends a batch and returns a channel for its outcome.
func (b *broker) send(
	ref partition.Ref, records []Record, by identity, opt partition.AppendOptions,
) (<-chan outcome, error) {
	encoded, err := encode(records, by)
	if err != nil {
		return nil, err
	}
	opt.Buffer = buffer.New(len(encoded.Raw)) // as in a Produce request
	copy(opt.Buffer.Bytes(), encoded.Raw)
	raw, err := batch.Parse(opt.Buffer.Bytes(), batch.Limits{})
	if err != nil {
		return nil, err
	}
	return b.sendBatch(ref, raw, opt), nil
}

func (b *broker) sendBatch(ref partition.Ref, raw *batch.Batch, opt partition.AppendOptions) <-chan outcome {
	done := make(chan outcome, 1)
	b.Append(ref, raw, opt, func(a partition.Appended, err error) { done <- outcome{a, err} })
	return done
}

// retriable reports whether a producer would resend its batch after err.
func retriable(err error) bool {
	return errors.Is(err, partition.ErrNotLeader) || errors.Is(err, partition.ErrTimeout) ||
		errors.Is(err, partition.ErrStorage)
}

// retryTimeout limits how long a producer retries. Reaching it fails the program.
const retryTimeout = 20 * time.Second

// deliver sends a batch until it is acknowledged, as a producer does.
func (b *broker) deliver(
	ref partition.Ref, records []Record, by identity, opt partition.AppendOptions,
) (partition.Appended, error) {
	for deadline := time.Now().Add(retryTimeout); ; time.Sleep(5 * time.Millisecond) {
		done, err := b.send(ref, records, by, opt)
		if err != nil {
			return partition.Appended{}, err
		}
		o := <-done
		if o.err == nil || !retriable(o.err) || time.Now().After(deadline) {
			return o.got, o.err
		}
	}
}
