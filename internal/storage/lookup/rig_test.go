package lookup

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

const topicName = "users"

// rig is a storage worker, and a finder in what could be another process.
type rig struct {
	*tiertest.Rig
	finder   *Finder
	store    *storetest.Cut
	seen     *observer
	requests atomic.Int64 // for copies
	ahead    atomic.Int64 // of the finder's clock, which otherwise stands still
}

// withAndWithoutIndex runs a test with enough memory, and with none. Both must give the same records.
func withAndWithoutIndex(t *testing.T, test func(r *rig)) {
	t.Parallel()
	t.Run("indexed", func(t *testing.T) { test(newRig(t, 64<<20)) })
	t.Run("scanned", func(t *testing.T) { test(newRig(t, 0)) })
}

func newRig(t *testing.T, memory int64) *rig {
	t.Parallel()
	r := &rig{Rig: tiertest.New(t), seen: &observer{}}
	r.store = storetest.NewCut(r.Plain)
	r.Tables.Root += "/korvet"

	r.finder = New(Settings{MemoryBytes: memory, MaxValueBytes: 1 << 20, MaxResultBytes: 1000}, Dependencies{
		Namespace: "korvet", Topics: topics{&r.Topics}, Redis: r.LocalStore, Observer: r.seen,
		Committing: func(context.Context) (map[int64]bool, error) { return nil, nil },
		LogsWhole:  func(context.Context) bool { return true },
		Tier:       tiertest.Tier(r, r.Root, r.Tables, r.store), Registry: r.Tables,
		Batches: l0.NewCache(r.ObjectsOn(r.Plain), 8<<20, r.seen),
		RequestCopy: func(context.Context, *metadata.Topic) error {
			r.requests.Add(1)
			return nil
		},
	})
	r.finder.chunkRecords = 4
	began := time.Now()
	r.finder.now = func() time.Time { return began.Add(time.Duration(r.ahead.Load())) }
	t.Cleanup(r.finder.close)
	return r
}

type topics struct{ *workertest.Topics }

func (topics) RefreshTopics(context.Context) error { return nil }

func (all topics) Topic(_ context.Context, name string) (*metadata.Topic, error) {
	for _, t := range all.List {
		if t.Name == name {
			return t, nil
		}
	}
	return nil, metadata.ErrUnknownTopic
}

type observer struct {
	l0.Observer
	found, absent, failed, scans, bytes atomic.Int64
}

func (o *observer) KeysLookedUp(found, absent, failed int, _ time.Duration) {
	o.found.Add(int64(found))
	o.absent.Add(int64(absent))
	o.failed.Add(int64(failed))
}

func (o *observer) KeysScanned()                { o.scans.Add(1) }
func (o *observer) KeyIndexResized(bytes int64) { o.bytes.Store(bytes) }
func (*observer) L0BlockRead(string)            {}

// topic creates a compacted, tiered topic, unless settings of the form name=value say otherwise.
func (r *rig) topic(partitions int, settings ...string) []*workertest.Part {
	parts := []*workertest.Part{r.Tiered(topicName, map[string]string{"cleanup.policy": "compact"})}
	r.alter(parts[0], settings...)
	for len(parts) < partitions {
		parts = append(parts, r.AddPartition(parts[0].Topic))
	}
	return parts
}

// alter replaces the topic with its next version.
func (r *rig) alter(p *workertest.Part, settings ...string) {
	next := *p.Topic
	next.Version++
	next.Configs = maps.Clone(next.Configs)
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		next.Configs[name] = value
	}
	next.Config = r.Schema.Effective(next.Name, next.Configs)
	r.Topics.List = []*metadata.Topic{&next}
	p.Topic = &next
}

// encode returns a batch of records of the form key=value, or key for a tombstone.
func encode(p *workertest.Part, records ...string) []byte {
	var b batch.Builder
	b.Reset(nil, batch.BuildOptions{})
	for i, text := range records {
		key, value, hasValue := strings.Cut(text, "=")
		in := record.Record{Offset: int64(i), Timestamp: 1, Key: append([]byte{}, key...)}
		if hasValue {
			in.Value = append([]byte{}, value...)
		}
		b.Put(&in)
	}
	raw := b.Finish()
	batch.Stamp(raw, p.Next, 0)
	return raw
}

func send(p *workertest.Part, records ...string) { sendAged(p, 0, records...) }

func sendAged(p *workertest.Part, age time.Duration, records ...string) {
	p.AddEntry(len(records), age, "batch", encode(p, records...))
}

// copyAll has the worker copy the records of some partitions, and drop them from Redis.
func (r *rig) copyAll(parts ...*workertest.Part) {
	r.Helper()
	for _, p := range parts {
		if p.Status().Length > 0 {
			p.Seal()
		}
	}
	r.Tick()
	r.Tick()
	for _, p := range parts {
		if _, state := r.Files(p); state.Ends[p.Number] != p.Next {
			r.Fatalf("the table ends at %d, want %d: %s", state.Ends[p.Number], p.Next, r.Logged)
		}
	}
}

func asBytes(keys []string) (all [][]byte) {
	for _, key := range keys {
		all = append(all, append([]byte{}, key...))
	}
	return all
}

func (r *rig) find(keys ...string) ([]*Record, error) {
	ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
	defer cancel()
	return r.finder.Find(ctx, topicName, asBytes(keys))
}

// expect looks up keys, together and one by one. Each is given as key=value, or alone if it must have no value.
func (r *rig) expect(want ...string) {
	r.Helper()
	var keys []string
	for _, text := range want {
		key, _, _ := strings.Cut(text, "=")
		keys = append(keys, key)
	}

	records, err := r.find(keys...)
	if err != nil {
		r.Fatal(err)
	}
	for i, found := range records {
		got := keys[i]
		if found != nil && !found.Deletes {
			got = fmt.Sprintf("%s=%s", found.Key, found.Value)
		}
		if got != want[i] {
			r.Fatalf("got %q, want %q", got, want[i])
		}
		if len(want) > 1 {
			r.expect(want[i])
		}
	}
}

// view returns the view of one refresh.
func (r *rig) view() *view {
	r.Helper()
	v, err := r.finder.awaitView(r.Context(), topicName)
	if err != nil {
		r.Fatal(err)
	}
	return v
}

// expectRefusal makes one attempt of a look-up, which must fail with a text.
func (r *rig) expectRefusal(key, cause string) {
	r.Helper()
	var records []*Record
	v, err := r.finder.awaitView(r.Context(), topicName)
	if err == nil {
		records, err = r.finder.search(r.Context(), v, v, asBytes([]string{key}))
	}
	if err == nil || !strings.Contains(err.Error(), cause) {
		r.Fatalf("got %+v and %v, want an error with %q", records, err, cause)
	}
}

// expectOutdated searches an earlier view, which must ask for another attempt.
func (r *rig) expectOutdated(v *view, key string) {
	r.Helper()
	if records, err := r.finder.search(r.Context(), v, v, asBytes([]string{key})); !mayPass(err) {
		r.Fatalf("got %+v and %v, want another attempt", records, err)
	}
}
