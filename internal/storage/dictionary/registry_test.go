package dictionary

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// memory is an in-memory Store for one topic.
type memory struct {
	identity redisio.Identity
	newest   Newest
	blobs    map[uint32][]byte
	removed  int
}

func (m *memory) Identity() redisio.Identity { return m.identity }

func (m *memory) NewestDictionaries(_ context.Context, keys []Keys) ([]Newest, error) {
	list := make([]Newest, len(keys))
	for i := range list {
		list[i] = m.newest
	}
	return list, nil
}

func (m *memory) LoadDictionary(_ context.Context, _ Keys, id uint32) ([]byte, error) {
	return m.blobs[id], nil
}

func (m *memory) PublishDictionary(
	_ context.Context, _ Keys, expected, id uint32, blob []byte, ratio float64,
) (bool, error) {
	if expected != m.newest.ID {
		return false, nil
	}
	m.newest = Newest{ID: id, Sum: fmt.Sprint(len(blob)), Ratio: ratio}
	m.blobs[id] = blob
	return true, nil
}

func (m *memory) RemoveDictionaries(context.Context, Keys) error {
	m.removed++
	return nil
}

// fixture is a registry that the test drives step by step.
type fixture struct {
	*Registry
	t       *testing.T
	store   *memory
	now     time.Time
	alive   bool
	results []string
}

func (r *fixture) DictionaryTrained(result string) { r.results = append(r.results, result) }

func newFixture(t *testing.T, store *memory) *fixture {
	r := &fixture{t: t, store: store, now: time.Unix(1_800_000_000, 0), alive: true}
	s := NewSettings(config.Defaults())
	s.SampleRecords = 400
	r.Registry = New(s, Dependencies{
		Store: store, Observer: r, Log: slog.New(slog.DiscardHandler), Now: func() time.Time { return r.now },
		Alive: func(string, string) bool { return r.alive },
	})
	return r
}

func newStore() *memory {
	return &memory{identity: redisio.Identity{RunID: "a", ReplID: "a"}, blobs: map[uint32][]byte{}}
}

func (r *fixture) refresh(topic *Topic) {
	r.t.Helper()
	topic.Current(r.store.identity)
	if err := r.Refresh(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
}

// sample feeds values while the topic samples, and trains if it got enough.
func (r *fixture) sample(topic *Topic, value func(n int) []byte) {
	for n := 0; topic.Sampling() && n < 10_000; n++ {
		topic.Sample(value(n))
	}
	select {
	case t := <-r.ready:
		r.trainOne(r.t.Context(), t)
	default:
	}
}

func event(n int) []byte {
	return fmt.Appendf(nil, `{"order":%d,"customer":"c-%06d","status":"shipped","city":"Berlin","total":%d.%02d}`,
		7_000_000+n, n*7919%1_000_000, n%300, n%100)
}

func noise(n int) []byte {
	r := rand.New(rand.NewPCG(3, uint64(n)))
	b := make([]byte, 200)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return b
}

func TestDictionaryIsTrainedPublishedAndUsed(t *testing.T) {
	r := newFixture(t, newStore())
	topic := r.Topic("t", "01")
	if topic.Current(r.store.identity) != nil || topic.Sampling() {
		t.Error("values are sampled before it is known whether there is a dictionary")
	}
	r.refresh(topic)
	r.sample(topic, event)
	r.refresh(topic)
	if d := topic.Current(r.store.identity); d == nil || d.ID() != 1 || topic.Sampling() ||
		fmt.Sprint(r.results) != "[published]" {
		t.Errorf("the dictionary is %v after %v", d, r.results)
	}
	if r.sampled.Load() != 0 {
		t.Errorf("%d bytes of samples are left", r.sampled.Load())
	}
}

func TestBrokersAgreeOnOneDictionary(t *testing.T) {
	store := newStore()
	one, two := newFixture(t, store), newFixture(t, store)
	a, b := one.Topic("t", "01"), two.Topic("t", "01")
	one.refresh(a)
	two.refresh(b)
	one.sample(a, event)
	two.sample(b, event)
	one.refresh(a)
	two.refresh(b)
	if fmt.Sprint(one.results, two.results) != "[published] [other]" {
		t.Errorf("results are %v and %v", one.results, two.results)
	}
	if x, y := a.Current(store.identity), b.Current(store.identity); x == nil || y == nil ||
		string(x.Blob()) != string(y.Blob()) {
		t.Error("the brokers use different dictionaries")
	}
}

func TestIncompressibleValuesGetNoDictionaryUntilRetrained(t *testing.T) {
	r := newFixture(t, newStore())
	topic := r.Topic("t", "01")
	r.refresh(topic)
	r.sample(topic, noise)
	r.refresh(topic)
	if topic.Sampling() || fmt.Sprint(r.results) != "[useless]" {
		t.Fatalf("results are %v, sampling is %v", r.results, topic.Sampling())
	}
	r.now = r.now.Add(r.Retrain)
	r.refresh(topic)
	r.sample(topic, event)
	if fmt.Sprint(r.results) != "[useless published]" {
		t.Errorf("results are %v", r.results)
	}
}

func TestDictionaryLostInFailoverIsNotUsed(t *testing.T) {
	r := newFixture(t, newStore())
	topic := r.Topic("t", "01")
	r.refresh(topic)
	r.sample(topic, event)
	r.refresh(topic)
	r.store.identity = redisio.Identity{RunID: "b", ReplID: "b"}
	r.store.newest, r.store.blobs = Newest{}, map[uint32][]byte{}
	if topic.Current(r.store.identity) != nil || topic.Cached(1) != nil {
		t.Error("a dictionary that Redis lost is used")
	}
	r.refresh(topic)
	if topic.Current(r.store.identity) != nil {
		t.Error("the lost dictionary is used after a refresh")
	}
}

func TestNothingIsPublishedForDeletedTopic(t *testing.T) {
	r := newFixture(t, newStore())
	topic := r.Topic("t", "01")
	r.refresh(topic)
	r.alive = false
	r.sample(topic, event)
	if r.store.newest.ID != 0 || fmt.Sprint(r.results) != "[other]" {
		t.Errorf("%v was published: %v", r.store.newest, r.results)
	}
}

func TestDriftedDictionaryIsReplaced(t *testing.T) {
	r := newFixture(t, newStore())
	topic := r.Topic("t", "01")
	r.refresh(topic)
	r.sample(topic, event)
	r.refresh(topic)
	drifted := func() { topic.Wrote(windowRecords, 1000, int(1000*topic.current.Load().newest.Ratio*driftFactor)+50) }
	if drifted(); topic.Sampling() {
		t.Error("it is replaced before the interval is over")
	}
	r.now = r.now.Add(r.Retrain)
	drifted()
	r.sample(topic, func(n int) []byte {
		return fmt.Appendf(nil, "<reading sensor=%q celsius='%d'/><humidity>%d</humidity>", fmt.Sprint(n*7919), n%40,
			n%100)
	})
	r.refresh(topic)
	if d := topic.Current(r.store.identity); d.ID() != 2 || topic.Cached(1) == nil {
		t.Errorf("the dictionary is %d after %v", d.ID(), r.results)
	}
}

func TestFindFallsBackToPartitionCopy(t *testing.T) {
	r := newFixture(t, newStore())
	topic := r.Topic("t", "01")
	r.refresh(topic)
	r.sample(topic, event)
	blob := r.store.blobs[1]
	r.store.blobs = map[uint32][]byte{}
	own := func(context.Context) ([]byte, error) { return blob, nil }
	if d, err := topic.Find(t.Context(), 1, own); err != nil || d.ID() != 1 {
		t.Errorf("%v", err)
	}
	if _, err := topic.Find(t.Context(), 2, own); !errors.Is(err, ErrUnusable) {
		t.Errorf("a blob of another id: %v", err)
	}
	none := func(context.Context) ([]byte, error) { return nil, nil }
	if _, err := topic.Find(t.Context(), 2, none); !errors.Is(err, ErrMissing) {
		t.Errorf("none: %v", err)
	}
}

func TestClockIDsAreNotReusedAfterRedisLosesADictionary(t *testing.T) {
	var ids []uint32
	for i := range time.Duration(2) {
		r := newFixture(t, newStore())
		r.ClockIDs, r.now = true, r.now.Add(i*time.Second)
		topic := r.Topic("t", "01")
		r.refresh(topic)
		r.sample(topic, event)
		r.refresh(topic)
		ids = append(ids, topic.Current(r.store.identity).ID())
	}
	if ids[1] <= ids[0] {
		t.Errorf("ids %v", ids)
	}
}
