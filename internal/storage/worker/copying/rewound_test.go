package copying_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/metadata"
	objectstore "github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

// These tests run one partition through both tiers while Redis is restored to an earlier state.

// tieredTopics asks a function which partitions are tiered.
type tieredTopics struct {
	partition.UniformTopics
	mayHave func(partition.Ref) bool
}

func (t tieredTopics) Tiered(ref partition.Ref) bool { return t.mayHave(ref) }

// flakyStore is an object store that can be made unavailable.
type flakyStore struct {
	objectstore.Store
	gone atomic.Bool
}

var errUnavailable = errors.New("the store is unavailable")

func (a *flakyStore) List(ctx context.Context, prefix string, f func(objectstore.Object) error) error {
	if a.gone.Load() {
		return errUnavailable
	}
	return a.Store.List(ctx, prefix, f)
}

func (a *flakyStore) Size(ctx context.Context, location string) (int64, error) {
	if a.gone.Load() {
		return 0, errUnavailable
	}
	return a.Store.Size(ctx, location)
}

func (a *flakyStore) Read(ctx context.Context, location string) ([]byte, error) {
	if a.gone.Load() {
		return nil, errUnavailable
	}
	return a.Store.Read(ctx, location)
}

// rewound is one log and its acknowledged records.
type rewound struct {
	*tiertest.Rig
	topic     *metadata.Topic
	part      *workertest.Part
	ref       partition.Ref
	store     *flakyStore // of the brokers
	broker    *partition.Manager
	brokers   int
	logBuffer logBuffer // what the brokers log
	log       []string  // value by offset
	epoch     int32     // of the last append
}

func (w *rewound) open() {
	tier, err := remote.Open(w.Context(), remote.Settings{Path: w.Root, Namespace: "korvet"}, w.Tables, chain.NoHint{},
		slog.New(slog.DiscardHandler))
	if err != nil {
		w.Fatal(err)
	}
	w.store = &flakyStore{Store: w.Plain}
	tier.Store = w.store
	w.brokers++
	s := partition.NewSettings(config.Defaults())
	s.Owner, s.Lease = fmt.Sprintf("%d/b", w.brokers), 200*time.Millisecond
	s.RemoteRetry = 20 * time.Millisecond
	localStore := workertest.OpenLocalStore(w, w.Redis.URI())
	w.broker = partition.NewManager(s, partition.Dependencies{
		LocalStore: localStore, Remote: remote.NewReader(tier, remote.NewReaderSettings(config.Defaults()), nil),
		Log:    slog.New(slog.NewTextHandler(&w.logBuffer, nil)),
		Topics: tieredTopics{mayHave: func(ref partition.Ref) bool { return w.Tables.MayHave(ref) }},
	})
	broker := w.broker
	w.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		_ = broker.Close(ctx)
		localStore.Close()
	})
}

// begin makes an empty log. It keeps the worker's lease, or the tick that next renews it would fail.
func (w *rewound) begin(name string) {
	const deleteOthers = `for _, key in ipairs(redis.call('KEYS', '*')) do
		if key ~= KEYS[1] then redis.call('DEL', key) end
	end
	return 0`
	w.Do("EVAL", deleteOthers, "1", leases.Key("korvet"))
	configs := map[string]string{"remote.storage.enable": "true", "local.retention.ms": "1"}
	w.topic = &metadata.Topic{
		Name: name, ID: uuid.Must(uuid.NewV7()), Partitions: 1, Configs: configs,
		Config: w.Schema.Effective(name, configs),
	}
	w.Topics.List = []*metadata.Topic{w.topic}
	w.part = &workertest.Part{Rig: w.Rig.Rig, Keys: redisstream.NewKeys("korvet", name, 0), Topic: w.topic}
	w.ref = partition.Ref{Topic: name, ID: w.topic.ID}
	w.Rig.Logged.Reset()
}

// logBuffer collects log output.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logBuffer) count(what string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), what)
}

// append makes one attempt to append.
func (w *rewound) append(values ...string) (base int64, err error) {
	var b batch.Builder
	b.Reset(nil, batch.BuildOptions{})
	for i, v := range values {
		b.Put(&record.Record{Offset: int64(i), Timestamp: 1000, Value: []byte(v)})
	}
	parsed, err := batch.Parse(b.Finish(), batch.Limits{})
	if err != nil {
		w.Fatal(err)
	}
	done := make(chan error, 1)
	w.broker.Append(w.ref, parsed, partition.AppendOptions{AllReplicas: true}, func(a partition.Appended, err error) {
		base = a.BaseOffset
		done <- err
	})
	err = <-done
	return base, err
}

// produce appends n records, retrying as a client would, and returns their base offset.
func (w *rewound) produce(prefix string, n int) int64 {
	w.Helper()
	var base int64
	var values []string
	for i := range n {
		values = append(values, fmt.Sprintf("%s%d", prefix, i))
	}
	redistest.Eventually(w, "records to be acknowledged", func() bool {
		var err error
		base, err = w.append(values...)
		return err == nil
	})
	if base > int64(len(w.log)) {
		w.Fatalf("appended at %d, the log ended at %d", base, len(w.log))
	}
	w.log = append(w.log[:base:base], values...)
	bounds, err := w.broker.Bounds(w.Context(), w.ref)
	if err != nil {
		w.Fatal(err)
	}
	w.epoch = bounds.LeaderEpoch
	return base
}

func (w *rewound) roll() {
	w.Helper()
	noted := w.Do("HGET", w.part.Keys.Segments, "fence")
	fence, err := noted.AsInt64()
	if err != nil {
		fence = 1
	}
	claim := redisstream.Claim{TopicID: w.ref.TopicID(), Fence: fence}
	if _, _, err := w.LocalStore.Roll(w.Context(), w.part.Keys, claim, w.part.Status().Open); err != nil {
		w.Fatal(err)
	}
}

// try runs a tick and ignores its error.
func (w *rewound) try() { _ = w.Storage.RunOnce(w.Context()) }

// read reads the log through the broker.
func (w *rewound) read() (values []string) {
	w.Helper()
	for offset := int64(0); ; {
		var res partition.ReadResult
		var err error
		redistest.Eventually(w, "a read to be answered", func() bool {
			res, err = w.broker.Read(w.Context(), w.ref, partition.ReadRequest{
				Offset: offset, MaxBytes: 1 << 20, AtLeastOne: true,
			}, nil)
			return err == nil && (len(res.Batches) > 0 || offset >= res.LogEnd)
		})
		if len(res.Batches) == 0 {
			return values
		}
		for rest := res.Batches; len(rest) > 0; {
			h, _ := batch.Peek(rest)
			var rb kmsg.RecordBatch
			if err := rb.ReadFrom(rest[:h.Size]); err != nil {
				w.Fatal(err)
			}
			list := rb.Records
			for range rb.NumRecords {
				var r kmsg.Record
				length, n := binary.Varint(list)
				if err := r.ReadFrom(list[:n+int(length)]); err != nil {
					w.Fatal(err)
				}
				list = list[n+int(length):]
				if at := rb.FirstOffset + int64(r.OffsetDelta); at >= offset {
					if at != int64(len(values)) {
						w.Fatalf("after %d records there is offset %d", len(values), at)
					}
					values = append(values, string(r.Value))
				}
			}
			offset, rest = h.LastOffset+1, rest[h.Size:]
		}
	}
}

// steps returns the operations on a log that a rewind may undo.
func (w *rewound) steps() []func() {
	tick := func() { w.Tick() }
	return []func(){
		func() { w.produce("a", 10) }, w.roll, tick, tick, tick,
		func() { w.produce("b", 10) }, w.roll, tick, tick, tick,
		func() { w.produce("c", 5) },
	}
}

// rewind restores Redis from a saved state, or empties it if saved is nil.
func (w *rewound) rewind(saved []byte) {
	w.Redis.Kill()
	file := filepath.Join(w.Redis.Dir(), "dump.rdb")
	err := os.WriteFile(file, saved, 0o644)
	if saved == nil {
		err = os.RemoveAll(file)
	}
	if err != nil {
		w.Fatal(err)
	}
	w.Redis.Restart()
}

func (w *rewound) save() []byte {
	w.Do("SAVE")
	saved, err := os.ReadFile(filepath.Join(w.Redis.Dir(), "dump.rdb"))
	if err != nil {
		w.Fatal(err)
	}
	return saved
}

// inRedis returns the log end offset in Redis.
func (w *rewound) inRedis() int64 { return redisstream.EndOffset(w.part.Status().LastSeq) }

// expectUnavailable checks that a log that Redis has lost serves no request while the object store is unavailable.
func (w *rewound) expectUnavailable(what string) {
	w.Helper()
	logged := w.logBuffer.count("the partition is unavailable")
	redistest.Eventually(w, "appends to be refused: "+what, func() bool {
		_, err := w.append("z")
		if err == nil {
			w.Fatalf("%s: an append was acknowledged", what)
		}
		return errors.Is(err, partition.ErrRemoteUnavailable)
	})
	if _, err := w.broker.Read(w.Context(), w.ref, partition.ReadRequest{Offset: 3, MaxBytes: 100},
		nil); !errors.Is(err, partition.ErrRemoteUnavailable) {
		w.Fatalf("%s: a read returned %v", what, err)
	}
	if _, err := w.broker.Bounds(w.Context(), w.ref); !errors.Is(err, partition.ErrRemoteUnavailable) {
		w.Fatalf("%s: reading the bounds returned %v", what, err)
	}
	if n := w.logBuffer.count("the partition is unavailable") - logged; n != 1 || w.broker.Waiting() != 1 {
		w.Fatalf("%s: logged %d times, %d partitions wait", what, n, w.broker.Waiting())
	}
}

// tableEnd returns the table's end offset.
func (w *rewound) tableEnd() int64 {
	if !w.Exists(w.part) {
		return 0
	}
	_, state := w.Files(w.part)
	return state.Ends[0]
}

func (w *rewound) check(what string) {
	w.Helper()
	if got := w.read(); fmt.Sprint(got) != fmt.Sprint(w.log) {
		w.Fatalf("%s: the log reads as\n%v, want\n%v", what, got, w.log)
	}
	for i, r := range w.Rows(w.part) {
		if r.Offset != int64(i) || string(r.Value) != w.log[i] {
			w.Fatalf("%s: row %d of the table is %d=%s, want %s\n%s",
				what, i, r.Offset, r.Value, w.log[i], w.Rig.Logged)
		}
	}
}

func TestRewindsLoseNothingThatWasAcknowledgedSince(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, how := range []string{"a broker leads first", "the worker looks first", "a new broker",
		"the store is unavailable",
		"a new broker, the store is unavailable"} {
		w := &rewound{Rig: tiertest.New(t)}
		w.open()
		w.Tick() // takes the lease, so that every saved state has it
		n := len(w.steps())
		for i := range n {
			if how == "a new broker, the store is unavailable" && i%5 != 0 { // each such run needs a new second
				continue
			}
			for j := i + 1; j <= n; j += 2 {
				w.rewinds(how, i, j)
			}
		}
	}
}

// rewinds undoes steps i to j of a log and continues it, twice.
func (w *rewound) rewinds(how string, i, j int) {
	what := fmt.Sprintf("%s, steps %d to %d are undone", how, i, j)
	w.begin(fmt.Sprintf("t%d-%d", i, j))
	w.log, w.epoch = nil, 0
	steps := w.steps()
	for _, step := range steps[:i] {
		step()
	}
	saved, kept := w.save(), len(w.log)
	for _, step := range steps[i:j] {
		step()
	}
	for again := range 2 {
		table, epoch := w.tableEnd(), w.epoch
		w.rewind(saved)
		switch how {
		case "the worker looks first":
			w.try()
			w.try()
		case "a new broker":
			w.open()
		case "the store is unavailable":
			w.store.gone.Store(true)
		case "a new broker, the store is unavailable":
			w.open()
			w.store.gone.Store(true)
			redistest.Eventually(w, "another second, that is another leader epoch", func() bool {
				return time.Now().Unix()-1704067200 > int64(epoch)
			})
		}
		unavailable := false
		if w.store.gone.Load() {
			if unavailable = table > 0 &&
				(i == 0 || how == "the store is unavailable" && int64(len(w.log)) > w.inRedis()); unavailable {
				w.expectUnavailable(what)
				w.store.gone.Store(false)
			}
		}
		want := int64(len(w.log)) // the broker stores again what Redis has lost
		if strings.HasPrefix(how, "a new broker") {
			want = max(int64(kept), table)
		}
		base := w.produce(fmt.Sprintf("x%d-", again), 12+again)
		if (unavailable || !w.store.gone.Load()) && base != want {
			w.Fatalf("%s: the log continues at %d, want %d: it had %d when it was saved, the table %d",
				what, base, want, kept, table)
		}
		if _, end, err := w.broker.EndOfEpoch(w.Context(), w.ref, epoch); err != nil || epoch > 0 && end > base {
			w.Fatalf("%s: epoch %d ends at %d, %v, and other records follow from %d on", what, epoch, end, err, base)
		}
		w.store.gone.Store(false)
		w.roll()
		for range 4 {
			w.try()
		}
		w.produce("y", 3)
		w.check(what)
		if end := w.tableEnd(); end != int64(len(w.log)-3) {
			w.Fatalf("%s: the table ends at %d, want %d\n%s", what, end, len(w.log)-3, w.Rig.Logged)
		}
	}
}

func TestAPrimaryThatIsCutOffFromItsReplicasTruncatesNoTable(t *testing.T) {
	rig, pair := tiertest.WithReplica(t)
	w := &rewound{Rig: rig}
	w.open()
	w.begin("t")
	for _, step := range w.steps()[:3] {
		step()
	}

	pair.Cut()
	w.Do("HSET", w.part.Keys.Epochs, fmt.Sprint(w.epoch+1), "4") // a history of its own
	w.Storage.Copier = w.Copier(w.LocalStore)
	w.Storage.Copier.Replicas = pair.Replicas()
	w.try()
	if end := w.tableEnd(); end != 10 || !strings.Contains(w.Logged.String(), "wait for replicas") {
		t.Errorf("the table ends at %d, want 10 and a warning:\n%s", end, w.Logged)
	}
}
