package partition_test

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/record/compress"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// replyHook runs a hook before a broker reads the reply to its next request.
type replyHook struct {
	mu     sync.Mutex
	before func() error // an error acts as a lost connection
}

func (a *replyHook) next(before func() error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.before = before
}

func (a *replyHook) wrap(c redisio.Conn) redisio.Conn { return hookedConn{c, a} }

type hookedConn struct {
	redisio.Conn
	answers *replyHook
}

func (c hookedConn) Send(write func(io.Writer) error, reply redisio.Reply) {
	c.answers.mu.Lock()
	before := c.answers.before
	c.answers.before = nil
	c.answers.mu.Unlock()
	if before != nil {
		reply = hookedReply{reply, before}
	}
	c.Conn.Send(write, reply)
}

type hookedReply struct {
	redisio.Reply
	before func() error
}

func (r hookedReply) Read(in *resp.Reader) error {
	if err := r.before(); err != nil {
		return err
	}
	return r.Reply.Read(in)
}

// dictionaries is a broker whose topic's dictionaries are published and selected by the test.
type dictionaries struct {
	*fixture
	t        *testing.T
	redis    *redistest.Server
	ref      partition.Ref
	registry *dictionary.Registry
	all      dictionary.Keys
	keys     redisstream.Keys
	answers  replyHook
}

func newDictionaries(t *testing.T) *dictionaries {
	d := &dictionaries{t: t, redis: redistest.Start(t), ref: newRef("t")}
	d.all = dictionary.NewKeys("korvet", "t", d.ref.TopicID())
	d.keys = redisstream.NewKeys("korvet", "t", 0)
	h := &hookedStore{
		wrap: d.answers.wrap, Store: redisstream.NewStore(redisio.Open(options(t, d.redis),
			slog.New(slog.DiscardHandler))),
	}
	d.registry = dictionary.New(dictionary.NewSettings(config.Defaults()), dictionary.Dependencies{
		Store: dictionary.RedisStore{Local: h.Store}, Observer: trainingObserver{}, Log: slog.New(slog.DiscardHandler),
		Now: time.Now, Alive: func(string, string) bool { return true },
	})
	small := func(s *partition.Settings) { s.TailCacheBytes = 0 }
	d.fixture = newBrokerOn(t, h.Store, "1/a", small, partition.Dependencies{LocalStore: h, Dictionaries: d.registry})
	for id := range uint32(2) {
		d.publish(id + 1)
	}
	return d
}

func (d *dictionaries) publish(id uint32) {
	d.t.Helper()
	samples := make([][]byte, 100)
	for i := range samples {
		samples[i] = fmt.Appendf(nil, `{"event":%d,"kind":"kind %d","count":%d}`, i*7919, id, i%13)
	}
	blob, err := compress.Train(samples, 2<<10, id)
	if err != nil {
		d.t.Fatal(err)
	}
	if ok, err := (dictionary.RedisStore{Local: d.localStore}).PublishDictionary(d.t.Context(), d.all, id-1, id, blob,
		0.5); err != nil || !ok {
		d.t.Fatal(ok, err)
	}
}

// use makes the broker compress with a dictionary from now on, regardless of the order of publication.
func (d *dictionaries) use(id uint32) {
	d.t.Helper()
	d.redis.Do("HSET", d.all.All, "newest", fmt.Sprint(id), "sum", fmt.Sprint("of ", id))
	topic := d.registry.Topic("t", d.ref.TopicID())
	topic.Current(d.localStore.Identity())
	if err := d.registry.Refresh(d.t.Context()); err != nil {
		d.t.Fatal(err)
	}
	if got := topic.Current(d.localStore.Identity()); got == nil || got.ID() != id {
		d.t.Fatalf("the broker does not use dictionary %d", id)
	}
}

func (d *dictionaries) options() partition.AppendOptions {
	return partition.AppendOptions{AllReplicas: true, Values: partition.Values{Codec: compress.Zstd, Dictionary: true}}
}

// append appends one record with a dictionary.
func (d *dictionaries) append(id uint32) <-chan outcome {
	d.t.Helper()
	d.use(id)
	return d.appendAsync(d.ref, makeBatch(d.t, -1, -1, -1, 1000, "a value"), d.options())
}

func (d *dictionaries) appended(o outcome) {
	d.t.Helper()
	if o.err != nil {
		d.t.Fatal(o.err)
	}
}

// expect checks the recorded offset of each dictionary's last use.
func (d *dictionaries) expect(want map[uint32]int64) {
	d.t.Helper()
	use, err := (dictionary.RedisStore{Local: d.localStore}).DictionaryUse(d.t.Context(), d.keys)
	if err != nil || !maps.Equal(use.From, want) {
		d.t.Errorf("dictionaries were used from %v on, %v, want %v", use.From, err, want)
	}
}

func TestTheLastUseOfEachDictionaryIsRecorded(t *testing.T) {
	d := newDictionaries(t)
	d.appended(<-d.append(1))
	d.appended(<-d.append(1))
	d.expect(map[uint32]int64{1: 0})
	d.appended(<-d.append(2))
	d.expect(map[uint32]int64{1: 0, 2: 2})
	d.appended(<-d.append(1))
	d.expect(map[uint32]int64{1: 3, 2: 2})
}

// Waiting batches are appended together in order of arrival, so dictionaries may alternate within one append.
func TestTheLastUseOfEachDictionaryInOneAppendIsRecorded(t *testing.T) {
	d := newDictionaries(t)
	d.appended(<-d.append(1))
	resume := make(chan struct{})
	d.answers.next(func() error { <-resume; return nil })
	var waiting []<-chan outcome
	for _, id := range []uint32{1, 2, 1, 2, 1, 1} { // the first of them is in flight while the others wait
		waiting = append(waiting, d.append(id))
	}
	close(resume)
	for _, w := range waiting {
		d.appended(<-w)
	}
	d.expect(map[uint32]int64{1: 5, 2: 4})
}

func TestUseOfADictionaryIsRecordedAgainAfterAnUnknownOutcome(t *testing.T) {
	d := newDictionaries(t)
	d.appended(<-d.append(1))
	d.answers.next(func() error { return errors.New("the answer is lost") })
	d.appended(<-d.append(2))
	d.expect(map[uint32]int64{1: 0, 2: 1})
	d.appended(<-d.append(1))
	d.expect(map[uint32]int64{1: 2, 2: 1})
	d.appended(<-d.append(1))
	d.expect(map[uint32]int64{1: 2, 2: 1})
}

// The storage worker drops a dictionary once all records that need it are below the log start. A consumer that was
// about to read them must get an out-of-range error, not a corrupt value.
func TestAReaderWhoseDictionaryWasDeletedWithItsRecordsIsOutOfRange(t *testing.T) {
	d := newDictionaries(t)
	d.appended(<-d.append(1))
	d.appended(<-d.append(2))
	d.appended(<-d.append(2))
	fresh := newDictionariesReader(d)
	read := func(offset int64) error {
		_, err := fresh.Read(t.Context(), d.ref, partition.ReadRequest{
			Offset: offset, MaxBytes: 1, AtLeastOne: true, Values: d.options().Values,
		}, nil)
		return err
	}
	if err := read(2); err != nil {
		t.Fatal(err)
	}
	d.redis.Do("HDEL", d.all.All, "1")
	d.redis.Do("HDEL", d.keys.Dictionaries, "1")
	if err := read(0); !errors.Is(err, partition.ErrCorruptValue) {
		t.Errorf("a dictionary that is gone too early: %v", err)
	}
	// Within the second in which brokers learn of it.
	d.redis.Do("HSET", d.keys.Segments, "topic", d.ref.TopicID(), "start", "1")
	if err := read(0); !errors.Is(err, partition.ErrOffsetOutOfRange) {
		t.Errorf("below the log start: %v", err)
	}
	if err := read(1); err != nil {
		t.Error(err)
	}
}

// newDictionariesReader returns a broker that takes over from d and has loaded only the newest dictionary.
func newDictionariesReader(d *dictionaries) *fixture {
	d.t.Helper()
	d.close()
	localStore := redisstream.NewStore(redisio.Open(options(d.t, d.redis), slog.New(slog.DiscardHandler)))
	registry := dictionary.New(dictionary.NewSettings(config.Defaults()), dictionary.Dependencies{
		Store: dictionary.RedisStore{Local: localStore}, Observer: trainingObserver{},
		Log: slog.New(slog.DiscardHandler),
		Now: time.Now, Alive: func(string, string) bool { return true },
	})
	c := &clock{}
	small := func(s *partition.Settings) { s.TailCacheBytes, s.Lease = 0, time.Hour }
	f := newBrokerOn(d.t, localStore, "2/b", small,
		partition.Dependencies{Dictionaries: registry, Clock: c.dependency()})
	d.appended(f.produce(d.ref, makeBatch(d.t, -1, -1, -1, 1000, "a value"), d.options()))
	return f
}
