package harness

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// stallLimit is how long a job may make no progress before the test gives up. It is below the worker's default tick, so
// a job that moves only at ticks fails.
const stallLimit = 45 * time.Second

// Job sends numbered records through a topic and reads them back. Record i belongs to partition i % Partitions.
type Job struct {
	Seeds      []string
	Topic      string
	Partitions int
	// Value returns the value of record i, the same each time.
	Value func(i int) []byte
	// Key, if set, returns the key of record i.
	Key func(i int) []byte
	// Options are further options of the producer.
	Options []kgo.Opt
	// Login has the options with which all clients log in.
	Login []kgo.Opt
	// Dial, if set, opens the connections of all clients.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// StallLimit, if set, replaces stallLimit. It is for a broker in an emulator.
	StallLimit time.Duration
	// Records counts those produced so far.
	Records int
}

// Progress describes one run of Job.Produce or Job.Verify.
type Progress struct {
	Bytes        int64 // of values
	Took         time.Duration
	LongestPause time.Duration // between two records

	began    time.Time
	limit    time.Duration
	watchdog *time.Timer
}

// MBPerSecond is the mean rate.
func (p *Progress) MBPerSecond() float64 { return float64(p.Bytes) / 1e6 / p.Took.Seconds() }

// watch returns a context that ends when the progress stalls.
func (j *Job) watch(t testing.TB) (context.Context, *Progress) {
	ctx, cancel := context.WithCancelCause(t.Context())
	limit := cmp.Or(j.StallLimit, stallLimit)
	watchdog := time.AfterFunc(limit, func() { cancel(errors.New("no progress for " + limit.String())) })
	return ctx, &Progress{began: time.Now(), limit: limit, watchdog: watchdog}
}

func (p *Progress) add(r *kgo.Record) {
	p.Bytes += int64(len(r.Value))
	if pause := time.Since(p.began) - p.Took; pause > time.Millisecond {
		p.Took, p.LongestPause = p.Took+pause, max(p.LongestPause, pause)
		p.watchdog.Reset(p.limit)
	}
}

func (j *Job) client(t testing.TB, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	options = append(options, j.Login...)
	if j.Dial != nil {
		options = append(options, kgo.Dialer(j.Dial))
	}
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(j.Seeds...),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.BrokerMaxWriteBytes(1<<30), kgo.BrokerMaxReadBytes(1<<30))...)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// Create creates the topic with settings of the form name=value.
func (j *Job) Create(t testing.TB, settings ...string) {
	t.Helper()
	client := j.client(t)
	defer client.Close()
	configs := map[string]*string{}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		configs[name] = &value
	}
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), int32(j.Partitions), 1, configs, j.Topic); err != nil {
		t.Fatalf("create topic %s: %v", j.Topic, err)
	}
}

// Produce sends the next records, at least size bytes of values, as fast as the brokers accept them.
func (j *Job) Produce(t testing.TB, size int64) *Progress {
	t.Helper()
	client := j.client(t, append([]kgo.Opt{
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MaxBufferedRecords(50_000), kgo.MaxBufferedBytes(32 << 20),
	}, j.Options...)...)
	defer client.Close()
	ctx, progress := j.watch(t)
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	acknowledged := func(r *kgo.Record, err error) { // called by one goroutine at a time
		if progress.add(r); err != nil {
			fail(err)
		}
	}
	for ; size > 0 && ctx.Err() == nil; j.Records++ {
		value := j.Value(j.Records)
		size -= int64(len(value))
		r := &kgo.Record{Topic: j.Topic, Partition: int32(j.Records % j.Partitions), Value: value}
		if j.Key != nil {
			r.Key = j.Key(j.Records)
		}
		client.Produce(ctx, r, acknowledged)
	}
	if _ = client.Flush(ctx); ctx.Err() != nil {
		t.Fatalf("produce to %s, at record %d: %v", j.Topic, j.Records, context.Cause(ctx))
	}
	return progress
}

// Verify checks that a consumer reads every record once, in order and unchanged, and that the log holds no others.
func (j *Job) Verify(t testing.TB) *Progress {
	t.Helper()
	client := j.client(t, kgo.ConsumeTopics(j.Topic))
	defer client.Close()
	ctx, progress := j.watch(t)
	next := make([]int64, j.Partitions)
	for read := 0; read < j.Records; {
		fetches := client.PollFetches(ctx)
		if err := errors.Join(context.Cause(ctx), fetches.Err()); err != nil {
			t.Fatalf("consume %s, after %d of %d records: %v", j.Topic, read, j.Records, err)
		}
		for r := range fetches.RecordsAll() {
			want := j.Value(int(next[r.Partition])*j.Partitions + int(r.Partition))
			if r.Offset != next[r.Partition] || !bytes.Equal(r.Value, want) {
				t.Fatalf("%s partition %d: read %.60q at offset %d, want %.60q at %d",
					j.Topic, r.Partition, r.Value, r.Offset, want, next[r.Partition])
			}
			next[r.Partition]++
			read++
			progress.add(r)
		}
	}
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, j.Topic)
	var total int64
	ends.Each(func(o kadm.ListedOffset) { total += o.Offset })
	if err = errors.Join(err, ends.Error()); err != nil || total != int64(j.Records) {
		t.Fatalf("%s holds %d records, want %d; error %v", j.Topic, total, j.Records, err)
	}
	return progress
}
