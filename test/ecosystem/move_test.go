package ecosystem_test

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

// move is Apache Kafka and the korvet that its topics move to.
type move struct {
	t        *testing.T
	kafka    *apacheKafka
	from, to *world
}

func newMove(t *testing.T, prefix string, korvetArgs ...string) *move {
	if testing.Short() {
		t.Skip("starts Apache Kafka")
	}
	t.Parallel()
	m := &move{t: t, kafka: startKafka(t, jvm("384m"))}
	m.from = worldOf(t, &harness.Broker{Addr: m.kafka.addr})
	args := []string{"--korvet.storage.remote.path=file://" + t.TempDir()}
	m.to = worldOf(t, harness.Start(t, harness.Options{Own: true, Args: append(args, korvetArgs...)}))
	m.from.prefix, m.to.prefix = prefix, prefix
	return m
}

func (w *world) open(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(w.broker.Addr), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(client.Close)
	return client
}

// transact runs write in a transaction of the world's client.
func (w *world) transact(commit bool, write func()) {
	plain := w.client
	w.client = w.open(kgo.TransactionalID("test"))
	if err := w.client.BeginTransaction(); err != nil {
		w.t.Fatal(err)
	}
	write()
	if err := w.client.EndTransaction(w.context(), kgo.TransactionEndTry(commit)); err != nil {
		w.t.Fatal(err)
	}
	w.client.Close()
	w.client = plain
}

// orders is a topic of two partitions with gaps, and a group that reads it.
type orders struct {
	topic, group  string
	written, read []string
}

func describeRecord(r *kgo.Record) string {
	return fmt.Sprintf("%d %06d %d %s %v", r.Partition, r.Offset, r.Timestamp.UnixMilli(), r.Value, r.Headers)
}

func (o *orders) produce(w *world, n int) (records []*kgo.Record) {
	for i := range n {
		r := record(o.topic, int32(i%2), fmt.Sprintf(`{"order":%d}`, len(o.written)+i))
		r.Headers = []kgo.RecordHeader{{Key: "trace", Value: []byte("t")}}
		records = append(records, r)
	}
	w.produce(records...)
	return records
}

func (o *orders) write(w *world, n int) {
	for _, r := range o.produce(w, n) {
		o.written = append(o.written, describeRecord(r))
	}
}

// writeWithGaps writes n records in a transaction, and then aborts another.
func (o *orders) writeWithGaps(w *world, n int) {
	w.transact(true, func() { o.write(w, n) })
	w.transact(false, func() { o.produce(w, 4) })
	w.await("the markers", func() error {
		stable, err := w.admin.ListCommittedOffsets(w.context(), o.topic)
		if _, ends := w.bounds(o.topic); err == nil && extent(stable, ends) > 0 {
			return errors.New("a transaction is open")
		}
		return err
	})
}

// consume has the group read and commit n more records, and leave.
func (o *orders) consume(w *world, n int) {
	consumer := w.open(kgo.ConsumerGroup(o.group), kgo.ConsumeTopics(o.topic), kgo.DisableAutoCommit())
	defer consumer.Close()
	for ctx := w.context(); n > 0; {
		records := consumer.PollRecords(ctx, n).Records()
		if err := consumer.CommitRecords(ctx, records...); err != nil || ctx.Err() != nil {
			w.t.Fatalf("the group lacks %d records: %v", n, err)
		}
		for _, r := range records {
			o.read, n = append(o.read, describeRecord(r)), n-1
		}
	}
}

// finish has the group read the rest, and checks that it has read each record once, at the offset it was written to.
func (o *orders) finish(w *world) {
	o.consume(w, len(o.written)-len(o.read))
	if !slices.Equal(slices.Sorted(slices.Values(o.read)), slices.Sorted(slices.Values(o.written))) {
		w.t.Fatalf("the group has skipped %q, and read %q too", without(o.written, o.read), without(o.read, o.written))
	}
}

func (m *move) sameBounds(topic string) {
	text := func(w *world) (all []int64) {
		starts, ends := w.bounds(topic)
		for p := range int32(len(ends[topic])) {
			all = append(all, starts[topic][p].Offset, ends[topic][p].Offset)
		}
		return all
	}
	if from, to := text(m.from), text(m.to); !slices.Equal(from, to) {
		m.t.Fatalf("%s has the starts and ends %v in Kafka, and %v in korvet", topic, from, to)
	}
}

// follow runs the commands of a section of the guide.
func (m *move) follow(dir, heading string) string {
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```")
	guide := readFile(m.t, filepath.Join("..", "..", "docs", "guides", "migrating.md"))
	_, section, _ := strings.Cut(guide, "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	script := regexp.MustCompile(`(?s)move\(\) \{.*?\n\}\n`).FindString(guide)
	for _, block := range blocks.FindAllStringSubmatch(section, -1) {
		script += block[1]
	}
	script = strings.NewReplacer("kafka:9092", m.kafka.addr, "korvet:9092", m.to.broker.Addr, "korvet ", harness.Binary(m.t)+" ",
		"--run", "--run --stop-when-caught-up", "--cutover", "--cutover --quiet 100ms", "lag.ms=60000", "lag.ms=1000").Replace(script)
	cmd := exec.CommandContext(m.from.context(), "bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if m.t.Logf("%s:\n%s", heading, out); err != nil || !blocks.MatchString(section) {
		m.t.Fatalf("%s: %v\n%s", heading, err, script)
	}
	return string(out)
}

// compactedTopic returns a topic whose batches Kafka's cleaner has thinned out.
func (w *world) compactedTopic(name string) string {
	topic, n := w.createTopic(name, 1, "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0.01"), 0
	w.await("Kafka's cleaner", func() error {
		var records []*kgo.Record
		for _, key := range []string{"hot", fmt.Sprint("a", n), "hot", fmt.Sprint("b", n), "hot"} {
			records = append(records, &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(strings.Repeat("v", 100))})
		}
		w.produce(records...)
		if n++; w.readTo(w.bounds(topic))[0].Offset == 0 {
			return fmt.Errorf("%d records are untouched", 5*n)
		}
		return nil
	})
	return topic
}

func TestTheGuideMovesFromApacheKafkaAndBack(t *testing.T) {
	m, dir := newMove(t, "shop."), t.TempDir()
	o := &orders{topic: m.from.createTopic("orders", 2, "retention.ms=-1", "segment.bytes=50000000"), group: "billing"}
	o.produce(m.from, 10)
	deleted := kadm.Offsets{}
	deleted.AddOffset(o.topic, 0, 5, -1)
	deleted.AddOffset(o.topic, 1, 5, -1)
	if _, err := m.from.admin.DeleteRecords(t.Context(), deleted); err != nil {
		t.Fatal(err)
	}
	o.writeWithGaps(m.from, 40)
	stock := m.from.compactedTopic("stock")
	o.consume(m.from, 10)
	expect := func(out string, parts ...string) {
		t.Helper()
		for _, part := range parts {
			if !strings.Contains(strings.Join(strings.Fields(out), " "), part) {
				t.Errorf("the output lacks %q", part)
			}
		}
	}

	expect(m.follow(dir, "1. Plan"), "shop.orders not started 2 48", "of Redis memory", "segment.bytes=50000000")
	expect(m.follow(dir, "2. Copy"), "shop.stock mirroring 1 0", "caught up", "billing - copied")
	o.consume(m.to, 10)
	o.writeWithGaps(m.from, 20)
	expect(m.follow(dir, "4. Cut over"), "shop.orders 60 0", "cut over and writable")
	m.sameBounds(o.topic)
	m.sameBounds(stock)
	if first := m.to.readTo(m.to.bounds(stock))[0]; first.Offset != 1 || m.to.policy(stock) != "compact 1" {
		t.Errorf("the compacted topic begins at offset %d, and is %s", first.Offset, m.to.policy(stock))
	}
	o.write(m.to, 20)
	o.consume(m.to, 50)

	m.follow(dir, "The way back")
	o.write(m.from, 10)
	o.finish(m.from)

	m.from.prefix = ""
	clicks := &orders{topic: m.from.createTopic("clicks", 2)}
	clicks.writeWithGaps(m.from, 30)
	m.follow(dir, "An Iceberg table for any Kafka topic")
	m.to.await("the table", func() error {
		_, body := m.to.broker.Get("/iceberg/v1/namespaces/korvet/tables/clicks")
		if !strings.Contains(body, `"total-records":"30"`) || !strings.Contains(body, `"name":"order"`) {
			return fmt.Errorf("no snapshot with 30 rows and the column order: %.2000s", body)
		}
		return nil
	})
}

func TestAGroupStreamsAndSparkContinueAfterAMoveThroughKills(t *testing.T) {
	m := newMove(t, "app.")
	flags := []string{"migrate", "--keep-offsets", "--topics", "app.*", "-b", m.kafka.addr, "--to-bootstrap-server", m.to.broker.Addr}
	run := func() *child { return start(t, "migrate", harness.Binary(t), append(flags, "--run")...) }
	o := &orders{topic: m.from.createTopic("orders", 2), group: "billing"}
	words, s := newWordCount(m.from), sparkOn(m.from)
	const exactlyOnce = "-Dprocessing.guarantee=exactly_once_v2"
	state := filepath.Join(t.TempDir(), "state")
	// Kafka's restart can outlast Streams' default of 10 s. Kafka then answers the late commit with a fatal error (KAFKA-20785).
	const outlastsRestart = "-Dstreams.transaction.timeout.ms=300000"
	app, tool := words.run(state, exactlyOnce, outlastsRestart), run()
	sparkRead := 0
	readWithSpark := func() {
		got := s.batches(t, "stream", filepath.Join(s.dir, "checkpoint"), "includeHeaders=true", "startingOffsets=earliest",
			"kafka.isolation.level=read_committed")
		s.expect(t, got, s.records[sparkRead:], true)
		sparkRead = len(s.records)
	}
	write := func() {
		o.writeWithGaps(s.world, 200)
		s.transact(true, func() { s.fill(60) })
		words.write(200)
	}
	for _, kill := range []func(){
		func() { words.awaitCommitted(words.app, words.input) },
		func() { tool.kill(); tool = run() },
		func() { m.to.broker.Kill9(); m.to.broker.Restart() },
		func() { m.kafka.kill(); m.kafka.start() },
		func() { tool.kill(); words.write(100); tool = run() },
	} {
		write()
		kill()
		o.consume(m.from, 90)
	}
	readWithSpark()
	words.awaitCommitted(words.app, words.input)
	app.stop()
	write() // for the applications to find in korvet
	m.from.await("the application to leave its group", func() error {
		if state, _, err := m.from.describe(words.app); err != nil || state != "Empty" {
			return fmt.Errorf("it is %s: %v", state, err)
		}
		return nil
	})
	t.Log(harness.Command(t, append(flags, "--cutover", "--quiet", "1s")...))
	tool.awaitEnd("the cutover")
	t.Log(tool.output())
	for _, topic := range []string{o.topic, s.topic, words.output, words.app + "-counts-changelog", words.app + "-words-repartition"} {
		m.sameBounds(topic)
	}
	m.kafka.kill()

	words.world, s.world = m.to, m.to
	for _, dir := range []string{state, filepath.Join(t.TempDir(), "empty")} { // with its local state, and from the changelog
		app = words.run(dir, exactlyOnce)
		write()
		words.awaitCommitted(words.app, words.input)
		words.checkCommitted()
		app.stop()
	}
	readWithSpark()
	o.finish(m.to)
}
