package tiered

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
	"github.com/parquet-go/parquet-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/erasecommand"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/test/harness"
)

// erasing is a topic from which a customer is erased. The customer has every third record of partition 0, and the
// highest name, which therefore is a bound in manifests and footers.
type erasing struct {
	*world
	topic, customer string
	settings        []string // with which the command finds Redis and the store
	redisFolders    []string
	producer        *kgo.Client
	end             int64
	padding         string  // makes the values larger
	dictionary      []byte  // trained on the customer's records, of which it may hold any pieces
	kept            []int64 // the offsets that consumers must always get
}

// shortCache shortens the least grace of an erasure.
var shortCache = []string{"--korvet.storage.remote.metadata-max-age=1s"}

// startForErasure starts a broker whose Redis writes its files without compression.
func startForErasure(t *testing.T, p place, args ...string) *world {
	options := harness.Options{Own: true, Args: slices.Concat(p.args, args, shortCache), RedisArgs: []string{"--rdbcompression", "no"}}
	w := &world{T: t, place: p, Broker: harness.Start(t, options)}
	w.connect()
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(w.Logs())
		}
	})
	return w
}

func newErasing(t *testing.T, shared *world, topic string, configs ...string) *erasing {
	w := *shared
	w.T = t
	x := &erasing{world: &w, topic: topic, customer: "zq" + strings.ToUpper(topic) + "4711", settings: w.place.args}
	if w.Redis != nil {
		x.settings = append([]string{"--redis-uri", w.Redis.URI()}, x.settings...)
		x.redisFolders = []string{w.Redis.Dir()}
	}
	defaults := []string{"segment.ms=1000", "remote.storage.iceberg.value.format=json"}
	all := tiered(append(defaults, configs...)...)
	delete(all, "local.retention.ms")
	w.create(topic, 2, all)
	var err error
	x.producer, err = kgo.NewClient(kgo.SeedBrokers(w.Addr), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(x.producer.Close)
	return x
}

func (x *erasing) await(what string, holds func() bool) {
	x.Helper()
	for deadline := time.Now().Add(5 * time.Minute); !holds(); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(deadline) {
			x.Fatalf("waited in vain for %s", what)
		}
	}
}

// add produces records. The customer's have ten keys, and all others a key of their own.
func (x *erasing) add(n int64, withCustomer bool) {
	x.Helper()
	if err := x.tryAdd(n, withCustomer); err != nil {
		x.Fatal(err)
	}
}

func (x *erasing) tryAdd(n int64, withCustomer bool) error {
	var list []*kgo.Record
	for o := x.end; o < x.end+n; o++ {
		name, key := fmt.Sprint("customer ", o%50), fmt.Sprint(o)
		if withCustomer && o%3 == 1 {
			name, key = x.customer, fmt.Sprint(x.customer, o%10)
		} else {
			x.kept = append(x.kept, o)
		}
		value := fmt.Appendf(nil, `{"order":%d,"customer":%q,"street":"Long Acre%s","status":"shipped"}`, o, name, x.padding)
		list = append(list, &kgo.Record{Topic: x.topic, Key: []byte(key), Value: value})
	}
	x.end += n
	return x.producer.ProduceSync(x.Context(), list...).FirstErr()
}

func (x *erasing) property(name string) string {
	s, err := x.engine(x.topic).load(x.Context())
	if err != nil {
		return ""
	}
	return s.table.Metadata().Properties()[name]
}

func (x *erasing) awaitCopied() {
	x.Helper()
	x.await("the copy", func() bool { return x.property("korvet.end.0") == fmt.Sprint(x.end) })
}

func (x *erasing) isCustomer(r *datafile.Row) bool {
	return bytes.Contains(r.Value, []byte(x.customer))
}

// deleteByRewriting is a copy-on-write DELETE. It does not apply position deletes, which only the customer's rows have.
func (x *erasing) deleteByRewriting() {
	x.change(func(s *loadedTable) error {
		return s.rewrite(x.Context(), func(r *datafile.Row) bool { return !x.isCustomer(r) }, s.data...)
	})
}

// deleteByPosition is a merge-on-read DELETE, whose delete files have the deleted values too, as Iceberg allows.
func (x *erasing) deleteByPosition() {
	type position struct {
		Path     string `parquet:"file_path,id(2147483546)"`
		Position int64  `parquet:"pos,id(2147483545)"`
		Row      struct {
			Value []byte `parquet:"value,id(6)"`
		} `parquet:"row,id(2147483544)"`
	}
	x.change(func(s *loadedTable) error {
		var list []position
		for _, d := range s.data { // the copies stay behind as orphans
			_, err := s.rewritten(x.Context(), d, func(r *datafile.Row) bool {
				if x.isCustomer(r) {
					p := position{Path: d.FilePath(), Position: r.Position}
					p.Row.Value = bytes.Clone(r.Value)
					list = append(list, p)
				}
				return true
			})
			if err != nil {
				return err
			}
		}
		slices.SortStableFunc(list, func(a, b position) int { return strings.Compare(a.Path, b.Path) })
		var body bytes.Buffer
		if err := parquet.Write(&body, list); err != nil {
			return err
		}
		deletes, err := s.put(x.Context(), iceberg.EntryContentPosDeletes, 0, int64(len(list)), body.Bytes())
		if err != nil {
			return err
		}
		return s.commit(x.Context(), func(tx *table.Transaction) error {
			return tx.NewRowDelta(nil).AddDeletes(deletes).Commit(x.Context())
		})
	})
}

func (x *erasing) change(do func(*loadedTable) error) {
	x.Helper()
	x.await("the engine's commit", func() bool {
		s, err := x.engine(x.topic).load(x.Context())
		if err == nil {
			err = do(s)
		}
		if err != nil && !errors.Is(err, errConflict) {
			x.Fatal(err)
		}
		return err == nil
	})
}

func (x *erasing) newSearch() *search {
	return &search{t: x.T, marker: []byte(x.customer), blob: x.dictionary}
}

// stored returns the keys and files that hold the customer's name or dictionary.
func (x *erasing) stored() []string {
	s := x.newSearch()
	if x.Redis != nil {
		s.inRedis(x.Redis)
	}
	for _, folder := range append([]string{x.place.folder}, x.redisFolders...) {
		s.inFolder(folder)
	}
	return s.found
}

// requireStored checks that the search finds the name in a key or file that contains each of the parts.
func (x *erasing) requireStored(parts ...string) {
	x.Helper()
	found := strings.Join(x.stored(), "\n")
	for _, part := range parts {
		if !strings.Contains(found, part) {
			x.Fatalf("the search misses %s. It finds:\n%s", part, found)
		}
	}
}

func (x *erasing) requireGone() {
	x.Helper()
	if found := x.stored(); len(found) > 0 {
		x.Fatalf("the customer is still in:\n%s", strings.Join(found, "\n"))
	}
}

// erase runs the command, and returns the places that remain.
func (x *erasing) erase(args ...string) []string { return x.eraseAnd(func(*exec.Cmd) {}, args...) }

func (x *erasing) command(args ...string) *exec.Cmd {
	args = slices.Concat([]string{"tables", "erase", x.topic, "--json", "--timeout", "5m"}, x.settings, args)
	return exec.CommandContext(x.Context(), harness.Binary(x.T), args...)
}

func (x *erasing) eraseAnd(meanwhile func(*exec.Cmd), args ...string) (remaining []string) {
	x.Helper()
	command := x.command(args...)
	var stdout, stderr bytes.Buffer
	command.Stdout, command.Stderr = &stdout, &stderr
	if err := command.Start(); err != nil {
		x.Fatal(err)
	}
	meanwhile(command)
	_ = command.Wait() // the exit code is checked below
	out := stdout.Bytes()
	var report erasecommand.Report
	if err := json.Unmarshal(out, &report); err != nil {
		x.Fatalf("%v: %s%s", err, out, &stderr)
	}
	for _, left := range report.Remaining {
		x.Logf("%+v", left)
		if !left.Accepted {
			remaining = append(remaining, left.Place)
		}
	}
	code := command.ProcessState.ExitCode()
	if report.Complete != (len(remaining) == 0) || code != map[bool]int{true: 0, false: 3}[report.Complete] {
		x.Fatalf("exit code %d with %s", code, out)
	}
	return remaining
}

func (x *erasing) requireRemaining(remaining []string, want ...string) {
	x.Helper()
	if !slices.Equal(remaining, want) {
		x.Fatalf("%v remain, want %v", remaining, want)
	}
}

// readKept consumes the log, and returns the number of the customer's records in it.
func (x *erasing) readKept(ctx context.Context, kept []int64) (customers int, _ error) {
	from := map[string]map[int32]kgo.Offset{x.topic: {0: kgo.NewOffset().At(0)}}
	c, err := kgo.NewClient(kgo.SeedBrokers(x.Addr), kgo.ConsumePartitions(from), kgo.ConsumeResetOffset(kgo.NoResetOffset()))
	if err != nil {
		return 0, err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	for len(kept) > 0 {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return 0, err
		}
		for _, r := range fetches.Records() {
			switch {
			case bytes.Contains(r.Value, []byte(x.customer)):
				customers++
			case len(kept) == 0 || r.Value == nil:
			case r.Offset != kept[0] || !bytes.HasPrefix(r.Value, fmt.Appendf(nil, `{"order":%d,`, r.Offset)):
				return 0, fmt.Errorf("offset %d has %q, where %d was expected", r.Offset, r.Value, kept[0])
			default:
				kept = kept[1:]
			}
		}
	}
	return customers, nil
}

// whileReading runs do while a consumer and a query keep reading the topic.
func (x *erasing) whileReading(do func()) {
	ctx, stop := context.WithCancel(x.Context())
	var reading sync.WaitGroup
	defer reading.Wait()
	defer stop()
	kept, engine := slices.Clone(x.kept), x.engine(x.topic)
	reading.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(time.Second) {
			_, err := x.readKept(ctx, kept)
			s, queryErr := engine.load(ctx)
			for i := 0; queryErr == nil && i < len(s.data); i++ {
				_, queryErr = s.first(ctx, s.data[i])
			}
			if err = errors.Join(err, queryErr); err != nil && ctx.Err() == nil {
				x.Errorf("reading during the erasure: %v", err)
			}
		}
	})
	do()
}

// requireWorking checks that the topic takes more records, and has all but the customer's.
func (x *erasing) requireWorking() {
	x.Helper()
	x.add(30, false)
	x.awaitCopied()
	if customers, err := x.readKept(x.Context(), x.kept); customers > 0 || err != nil {
		x.Fatalf("a consumer gets %d of the customer's records: %v", customers, err)
	}
	harness.Command(x.T, slices.Concat([]string{"tables", "verify", x.topic}, x.settings)...)
	x.requireGone()
}

func (x *erasing) trainDictionary() {
	x.await("a dictionary", func() bool {
		x.add(300, true)
		return x.Redis.Text("EXISTS", "korvet:storage:zdict:{korvet:storage:local:"+x.topic+":0}") == "1"
	})
	x.dictionary = []byte(x.Redis.Text("GET", "korvet:storage:zdict:"+x.topic))
}

// writeLiveFile loads the live table while it has uncopied records of the customer.
func (x *erasing) writeLiveFile() {
	x.await("a file of the live table", func() bool {
		x.add(6, true)
		x.Get("/iceberg/v1/namespaces/korvet_live/tables/" + x.topic)
		s := x.newSearch()
		folders, _ := filepath.Glob(filepath.Join(x.place.folder, "korvet", "*", "live")) // the pattern is valid
		for _, folder := range folders {
			s.inFolder(folder)
		}
		return len(s.found) > 0
	})
}
