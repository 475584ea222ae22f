package tiered

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/operations/tablerepair"
	"github.com/korvet-io/korvet/internal/record/offsetset"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// fileCopy is a broker with a child Redis, whose files are copied while it runs and later put back.
type fileCopy struct {
	*world
	dir, copyDir string
	settings     []string // for commands
	sqlEnv       []string
	transactions *kgo.Client
	sent         map[string][]*kgo.Record // the committed records, by topic
	lost         map[string]offsetset.Set // as the repair has listed them
	afterRedis   map[*kgo.Record]bool     // sent after Redis was copied, so that they may be missing
	serial       int
}

// copiedTopics has the settings of each kind of topic.
var copiedTopics = map[string][]string{
	"cold":         nil,
	"warm":         {"local.retention.ms=3600000"},
	"transactions": nil,
	"compacted":    {"cleanup.policy=compact"},
	"compactedhot": {"cleanup.policy=compact", "local.retention.ms=3600000"},
	"history":      {"remote.storage.iceberg.retention.ms=-1"},
	"shared":       {"storage.layout=shared"},
}

func startFileCopy(t *testing.T, topics ...string) *fileCopy {
	c := &fileCopy{
		dir: t.TempDir(), copyDir: t.TempDir(), sent: map[string][]*kgo.Record{}, lost: map[string]offsetset.Set{},
		afterRedis: map[*kgo.Record]bool{},
	}
	c.sqlEnv = append(os.Environ(), harness.DuckDB(t)...)
	c.settings = []string{
		"--korvet.redis.child=true", "--korvet.redis.data-dir=" + c.dir, "--korvet.storage.remote.path=file://" + c.dir + "/tier",
	}
	args := slices.Concat(quick, c.settings, []string{"--korvet.storage.shared.inline-bytes=0"})
	options := harness.Options{Own: true, DataDir: c.dir, Args: args}
	c.world = &world{T: t, Broker: harness.Start(t, options)}
	c.connect()

	var err error
	c.transactions, err = kgo.NewClient(kgo.SeedBrokers(c.Addr), kgo.TransactionalID("copied"))
	c.must(err)
	t.Cleanup(c.transactions.Close)

	for _, topic := range topics {
		c.addTopic(topic)
	}
	return c
}

func (c *fileCopy) addTopic(topic string) {
	settings := []string{"segment.ms=200", "remote.storage.iceberg.value.format=json"}
	c.create(topic, 1, tiered(append(settings, copiedTopics[topic]...)...))
	c.sent[topic] = nil
}

func (c *fileCopy) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// send produces ten records. Their keys repeat, and in compacted topics some are tombstones.
func (c *fileCopy) send(client *kgo.Client, topic string) (records []*kgo.Record) {
	c.Helper()
	for range 10 {
		c.serial++
		r := &kgo.Record{Topic: topic, Key: fmt.Append(nil, c.serial%23), Value: fmt.Appendf(nil, `{"n":%d}`, c.serial)}
		if strings.HasPrefix(topic, "compacted") && c.serial%7 == 0 {
			r.Value = nil
		}
		records = append(records, r)
	}

	ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
	defer cancel()
	c.must(client.ProduceSync(ctx, records...).FirstErr())
	return records
}

// traffic adds ten committed records to each topic.
func (c *fileCopy) traffic() {
	c.Helper()
	for _, topic := range slices.Sorted(maps.Keys(c.sent)) {
		if topic != "transactions" || c.transactions == nil {
			c.sent[topic] = append(c.sent[topic], c.send(c.client, topic)...)
			continue
		}

		c.must(c.transactions.BeginTransaction())
		c.send(c.transactions, topic)
		c.must(c.transactions.EndTransaction(c.Context(), kgo.TryAbort))
		c.must(c.transactions.BeginTransaction())
		c.sent[topic] = append(c.sent[topic], c.send(c.transactions, topic)...)
		c.must(c.transactions.EndTransaction(c.Context(), kgo.TryCommit))
	}
}

// copiedTraffic is traffic that has reached the tables, and has left Redis unless the topic keeps it there.
func (c *fileCopy) copiedTraffic() {
	c.Helper()
	c.traffic()
	for topic, records := range c.sent {
		last := records[len(records)-1].Offset
		redistest.Eventually(c, "the copy of "+topic, func() bool { return c.offset(topic, 0, latestTiered) >= last })
		if !slices.Contains(copiedTopics[topic], "local.retention.ms=3600000") {
			c.awaitDropped(topic, 0, last+1)
		}
	}
}

// copyFiles copies the files that exist now, chosen by their path in the data directory.
func (c *fileCopy) copyFiles(chosen func(name string) bool) {
	c.Helper()
	c.must(fs.WalkDir(os.DirFS(c.dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() && chosen(name) {
			err = copyFile(filepath.Join(c.dir, name), filepath.Join(c.copyDir, name))
		}
		if errors.Is(err, fs.ErrNotExist) { // the broker has deleted it meanwhile
			return nil
		}
		return err
	}))
}

func copyFile(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return errors.Join(os.MkdirAll(filepath.Dir(to), 0o700), os.WriteFile(to, content, 0o600))
}

func inStore(name string) bool { return strings.HasPrefix(name, "tier/") }
func inRedis(name string) bool { return strings.HasPrefix(name, "appendonly") }

// restore stops the broker, and replaces its files with the copy.
func (c *fileCopy) restore() {
	c.Helper()
	c.Stop()
	c.must(os.RemoveAll(c.dir))
	c.must(os.Rename(c.copyDir, c.dir))
	c.transactions = nil
}

func (c *fileCopy) resume() {
	c.Restart()
	c.connect()
}

// korvet runs a command, and reports whether it succeeded.
func (c *fileCopy) korvet(args ...string) (stdout, stderr string, ok bool) {
	if args[0] == "doctor" {
		address, err := url.Parse(c.URL("/"))
		c.must(err)
		args = append(args, "-b", c.Addr, "--korvet.http.port="+address.Port(), "--timeout", "1m")
	}
	command := exec.CommandContext(c.Context(), harness.Binary(c.T), slices.Concat(args, c.settings)...)
	var messages strings.Builder
	command.Stderr = &messages
	out, err := command.Output()
	return string(out), messages.String(), err == nil
}

// expect runs a command, and checks its outcome and a part of its output.
func (c *fileCopy) expect(success bool, text string, args ...string) {
	c.Helper()
	stdout, stderr, ok := c.korvet(args...)
	if ok != success || !strings.Contains(stdout+stderr, text) {
		c.Fatalf("korvet %v: want success %v and %q, got %v:\n%s%s", args, success, text, ok, stdout, stderr)
	}
}

// repair runs the command, and notes the offsets that it has given up.
func (c *fileCopy) repair(args ...string) (reports []tablerepair.Report) {
	c.Helper()
	stdout, stderr, ok := c.korvet(append([]string{"tables", "repair", "--json"}, args...)...)
	if err := json.Unmarshal([]byte(stdout), &reports); err != nil {
		c.Fatalf("%v: %s%s", err, stdout, stderr)
	}

	whole := true
	for _, r := range reports {
		if r.Error != "" {
			c.Fatalf("%s: %s", r.Topic, r.Error)
		}
		whole = whole && r.Repaired
		if r.Repaired && len(r.Partitions) > 0 {
			c.Logf("%s: %d faults; %s", r.Topic, len(r.Faults), tablerepair.Describe(r.Partitions[0]))
			c.lost[r.Topic] = c.lost[r.Topic].With(r.Partitions[0].Lost...)
		}
	}
	if ok != whole {
		c.Fatalf("the exit code contradicts the report:\n%s%s", stdout, stderr)
	}
	return reports
}

// expectWhole checks that copying goes on, that consumers get all records but the lost ones, and that the checks pass.
func (c *fileCopy) expectWhole() {
	c.Helper()
	c.copiedTraffic()
	for topic := range c.sent {
		want := c.expectRecords(topic)
		redistest.Eventually(c, "the compaction of "+topic, func() bool {
			stdout, _, _ := c.korvet("tables", "describe", topic, "--json")
			return !strings.Contains(stdout, "dirty_offsets") || strings.Contains(stdout, `"dirty_offsets": 0`)
		})
		c.expect(true, "0 problems", "tables", "verify", topic)
		c.expectRows(topic, want)
	}
	c.expect(true, "no table needs a repair", "tables", "repair")

	// A copy of a running broker's directory counts as a crash.
	c.expect(true, "", "cluster", "acknowledge-losses")
	c.expect(true, "", "doctor")
}

// expectRows waits until SQL gives the records that consumers got, with their typed column.
func (c *fileCopy) expectRows(topic string, records map[int64]*kgo.Record) {
	c.Helper()
	rows := map[any]int{}
	for _, offset := range slices.Sorted(maps.Keys(records)) {
		r := records[offset]
		var id any = offset
		if strings.HasPrefix(topic, "compacted") {
			id = string(r.Key)
		}

		delete(rows, id)
		if r.Value != nil {
			var value struct{ N int }
			c.must(json.Unmarshal(r.Value, &value))
			rows[id] = value.N
		}
	}
	sum := 0
	for _, n := range rows {
		sum += n
	}

	want := fmt.Sprintf("c,s\n%d,%d\n", len(rows), sum)
	redistest.Eventually(c, fmt.Sprintf("the result %q of %s", want, topic), func() bool {
		query := exec.CommandContext(c.Context(), harness.Binary(c.T), "sql", "-b", c.Addr, "--csv",
			"--catalog", c.URL("/iceberg"),
			"SELECT count(*) c, sum(n) s FROM "+topic)
		query.Env = c.sqlEnv
		out, _ := query.CombinedOutput()
		if string(out) != want {
			c.Logf("%s: %q", topic, out)
		}
		return string(out) == want
	})
}

// expectRecords checks and returns what a consumer gets.
func (c *fileCopy) expectRecords(topic string) map[int64]*kgo.Record {
	c.Helper()
	sent := c.sent[topic]
	got := c.readCommitted(topic, sent[len(sent)-1].Offset)
	all := maps.Clone(got)

	lowest := int64(math.MaxInt64)
	superseded := map[string]bool{}
	for _, want := range slices.Backward(sent) {
		r := got[want.Offset]
		if reused := want.Offset >= lowest; reused {
			continue
		}
		lowest = want.Offset
		delete(got, want.Offset)
		optional := c.lost[topic].Has(want.Offset) || superseded[string(want.Key)] || c.afterRedis[want]
		switch {
		case r == nil && !optional:
			c.Errorf("%s: offset %d is missing, and only %v are lost", topic, want.Offset, c.lost[topic])
		case r != nil && string(r.Value) != string(want.Value):
			c.Errorf("%s: offset %d has %s, want %s", topic, want.Offset, r.Value, want.Value)
		}
		superseded[string(want.Key)] = strings.HasPrefix(topic, "compacted")
	}
	if len(got) > 0 {
		c.Errorf("%s: offsets %v were never committed", topic, slices.Sorted(maps.Keys(got)))
	}
	return all
}

// readCommitted consumes a topic from its start through last.
func (c *fileCopy) readCommitted(topic string, last int64) map[int64]*kgo.Record {
	c.Helper()
	consumer, err := kgo.NewClient(kgo.SeedBrokers(c.Addr), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}))
	c.must(err)
	defer consumer.Close()

	ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
	defer cancel()
	got := map[int64]*kgo.Record{}
	for got[last] == nil {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			c.Fatalf("%s: after %d records: %v", topic, len(got), err)
		}
		fetches.EachRecord(func(r *kgo.Record) { got[r.Offset] = r })
	}
	return got
}
