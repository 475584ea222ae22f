package mirror_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/migrate/mirror"
	"github.com/korvet-io/korvet/test/harness"
)

// waitTimeout bounds every wait. Reaching it fails the test.
const waitTimeout = 2 * time.Minute

// cluster is a broker with clients. The source is korvet too; test/ecosystem moves from Apache Kafka.
type cluster struct {
	*migrate.Cluster
	t      *testing.T
	broker *harness.Broker
	opts   []kgo.Opt
	rnd    *rand.Rand
}

func parallel(t *testing.T) {
	if testing.Short() {
		t.Skip("starts several processes")
	}
	t.Parallel()
}

// start starts a broker whose Redis keeps only what it is told to save.
func start(t *testing.T, args ...string) *cluster {
	return connect(t, harness.Start(t, harness.Options{
		Own: true, RedisArgs: []string{"--appendonly", "no", "--save", ""}, Args: args,
	}))
}

func connect(t *testing.T, b *harness.Broker, opts ...kgo.Opt) *cluster {
	c := &cluster{t: t, broker: b, opts: opts, rnd: rand.New(rand.NewPCG(1, 2))}
	c.Cluster = migrate.NewCluster(c.open())
	c.Name = b.Addr
	return c
}

func (c *cluster) open(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(slices.Concat([]kgo.Opt{
		kgo.SeedBrokers(c.broker.Addr), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(10 * time.Millisecond), kgo.Dialer(harness.DialRetriably),
	}, c.opts, opts)...)
	check(c.t, err)
	c.t.Cleanup(client.Close)
	return client
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("error %v, want one with %q", err, want)
	}
}

func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	t.Cleanup(cancel)
	return ctx
}

// await waits until the condition returns nil.
func await(t *testing.T, what string, condition func() error) {
	t.Helper()
	for deadline := time.Now().Add(waitTimeout); ; time.Sleep(20 * time.Millisecond) {
		err := condition()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("waited %v for %s: %v", waitTimeout, what, err)
		}
	}
}

func configs(settings ...string) map[string]*string {
	all := map[string]*string{}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		all[name] = &value
	}
	return all
}

func (c *cluster) create(topic string, partitions int32, settings ...string) {
	c.t.Helper()
	_, err := c.Admin.CreateTopic(c.t.Context(), partitions, 1, configs(settings...), topic)
	check(c.t, err)
}

func (c *cluster) alter(topic, name, value string) error {
	altered, err := c.Admin.AlterTopicConfigs(c.t.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, topic)
	if err == nil && altered[0].Err != nil {
		return fmt.Errorf("%s: %w", altered[0].ErrMessage, altered[0].Err)
	}
	return err
}

func (c *cluster) setting(topic, name string) string {
	described, _ := c.Admin.DescribeTopicConfigs(c.t.Context(), topic)
	for _, d := range described {
		for _, config := range d.Configs {
			if config.Key == name {
				return config.MaybeValue()
			}
		}
	}
	return ""
}

// records returns n records of every kind for each partition.
func (c *cluster) records(topic string, partitions int32, n int) (records []*kgo.Record) {
	for i := range n * int(partitions) {
		r := &kgo.Record{
			Topic: topic, Partition: int32(i) % partitions, Key: fmt.Appendf(nil, "key-%d", c.rnd.IntN(40)),
			Timestamp: time.UnixMilli(1_700_000_000_000 + c.rnd.Int64N(1_000_000)),
			Value:     [][]byte{nil, {}, fmt.Appendf(nil, "value-%0100d", c.rnd.Int())}[min(c.rnd.IntN(10), 2)],
		}
		for range c.rnd.IntN(3) {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: "h", Value: [][]byte{nil, {}, {1}}[c.rnd.IntN(3)]})
		}
		records = append(records, r)
	}
	return records
}

func (c *cluster) fill(topic string, partitions int32, n int) {
	c.t.Helper()
	client := c.open() // the shared one may know an earlier topic of this name
	defer client.Close()
	check(c.t, client.ProduceSync(bounded(c.t), c.records(topic, partitions, n)...).FirstErr())
}

// transact writes transactions that commit or abort. The log then ends with a marker.
func (c *cluster) transact(topic string, partitions int32, commits ...bool) {
	c.t.Helper()
	client := c.open(kgo.TransactionalID(topic))
	defer client.Close()
	for _, commit := range commits {
		check(c.t, client.BeginTransaction())
		check(c.t, client.ProduceSync(bounded(c.t), c.records(topic, partitions, 10)...).FirstErr())
		check(c.t, client.EndTransaction(bounded(c.t), kgo.TransactionEndTry(commit)))
	}
	await(c.t, "the markers", func() error {
		stable, err := c.Admin.ListCommittedOffsets(c.t.Context(), topic)
		_, ends := c.bounds(topic)
		if err == nil && !slices.Equal(ends, offsetsOf(stable, topic)) {
			err = errors.New("a transaction is open")
		}
		return err
	})
}

func (c *cluster) deleteBefore(topic string, partition int32, offset int64) {
	c.t.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset(topic, partition, offset, -1)
	deleted, err := c.Admin.DeleteRecords(c.t.Context(), offsets)
	check(c.t, errors.Join(err, deleted.Error()))
}

func (c *cluster) commit(group, topic string, offset int64) {
	c.t.Helper()
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: 1 << 30, Metadata: "note"})
	check(c.t, c.Admin.CommitAllOffsets(c.t.Context(), group, offsets))
}

func (c *cluster) awaitCommit(group, topic string, want int64) {
	c.t.Helper()
	await(c.t, "the commit of "+group, func() error {
		fetched, err := c.Admin.FetchOffsets(c.t.Context(), group)
		if o, _ := fetched.Lookup(topic, 0); err == nil && (o.At != want || o.LeaderEpoch != -1 || o.Metadata != "note") {
			err = fmt.Errorf("%+v, want offset %d without an epoch", o, want)
		}
		return err
	})
}

func offsetsOf(listed kadm.ListedOffsets, topic string) (offsets []int64) {
	for p := range int32(len(listed[topic])) {
		if o, ok := listed[topic][p]; ok && o.Err == nil {
			offsets = append(offsets, o.Offset)
		}
	}
	return offsets
}

func (c *cluster) bounds(topic string) (starts, ends []int64) {
	first, _ := c.Admin.ListStartOffsets(c.t.Context(), topic) // a failure shows as missing offsets
	last, _ := c.Admin.ListEndOffsets(c.t.Context(), topic)
	return offsetsOf(first, topic), offsetsOf(last, topic)
}

// read returns a topic's committed records as sorted text. The consumer must reach the log end by what it receives.
func (c *cluster) read(topic string) (lines []string) {
	c.t.Helper()
	starts, ends := c.bounds(topic)
	open := map[int32]kgo.Offset{}
	for p := range ends {
		if starts[p] < ends[p] {
			open[int32(p)] = kgo.NewOffset().At(starts[p])
		}
	}
	client := c.open(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: open}), kgo.KeepControlRecords(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer client.Close()
	for ctx := bounded(c.t); len(open) > 0; {
		fetches := client.PollFetches(ctx)
		check(c.t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			if !r.Attrs.IsControl() {
				lines = append(lines, fmt.Sprintf("%d %012d %d %d %#v %#v %#v", r.Partition, r.Offset,
					r.Timestamp.UnixMilli(), r.Attrs.TimestampType(), r.Key, r.Value, r.Headers))
			}
			if r.Offset+1 >= ends[r.Partition] {
				delete(open, r.Partition)
			}
		})
	}
	slices.Sort(lines)
	return lines
}

// rewind kills Redis, which comes back with what it last saved.
func (c *cluster) rewind() {
	c.broker.Kill9()
	c.broker.Redis.Kill()
	c.broker.Redis.Restart()
	c.broker.Restart()
}

// pair is a source and a target.
type pair struct {
	t        *testing.T
	from, to *cluster
}

func startPair(t *testing.T, args ...string) pair {
	return pair{t, start(t, args...), start(t, args...)}
}

func (p pair) options(topics ...string) mirror.Options {
	return mirror.Options{From: p.from.Cluster, To: p.to.Cluster, Topics: topics, Refresh: 100 * time.Millisecond}
}

func (p pair) open(o mirror.Options) *mirror.Move {
	p.t.Helper()
	m, err := mirror.Open(bounded(p.t), o)
	check(p.t, err)
	return m
}

// catchUp copies up to the current ends in a new run.
func (p pair) catchUp(o mirror.Options) error { return p.open(o).Copy(bounded(p.t), false) }

// follow starts a run. end waits for its result, after killing it if kill is set.
func (p pair) follow(o mirror.Options) (end func(kill bool) error) {
	ctx, cancel := context.WithCancel(bounded(p.t))
	m, done := p.open(o), make(chan error, 1)
	go func() { done <- m.Copy(ctx, true) }()
	p.t.Cleanup(cancel)
	return func(kill bool) error {
		if kill {
			cancel()
		}
		return <-done
	}
}

func (p pair) cutover(topics ...string) (*mirror.CutoverResult, error) {
	return p.open(p.options(topics...)).Cutover(bounded(p.t), mirror.CutoverOptions{})
}

func (p pair) sameBounds(topic string) error {
	if from, to := fmt.Sprint(p.from.bounds(topic)), fmt.Sprint(p.to.bounds(topic)); from != to || from == "[] []" {
		return fmt.Errorf("%s has the starts and ends %s at the source, and %s at the target", topic, from, to)
	}
	return nil
}

// same waits until both logs have the same bounds, and compares their records.
func (p pair) same(topic string) {
	p.t.Helper()
	await(p.t, "equal offsets", func() error { return p.sameBounds(topic) })
	if from, to := p.from.read(topic), p.to.read(topic); !slices.Equal(from, to) {
		p.t.Fatalf("%s has %d records at the source and %d at the target, or other ones", topic, len(from), len(to))
	}
}
