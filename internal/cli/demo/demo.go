// Package demo produces sample shop events to a broker, consumes them in a group, and shows the traffic and the storage
// tiers. RunCluster shows a replicated cluster whose machines fail instead.
package demo

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/util/wait"
)

// Topic is the topic of the events.
const Topic = "events"

// Partitions is its partition count.
const Partitions = 3

const (
	codecSetting  = "storage.compression.type"
	layoutSetting = "storage.layout"
	remoteSetting = "remote.storage.enable"
	lagSetting    = "remote.storage.iceberg.target.lag.ms"
	formatSetting = "remote.storage.iceberg.value.format"
)

// targetLagMs is long enough to leave the sealing to segment.ms. A topic with segment.ms gets no target lag by default,
// and its table would then count as delayed whenever the open segment has a record.
const targetLagMs = "60000"

// topicSettings makes segments small and short-lived, so that a viewer sees them sealed, copied and dropped. Without a
// remote tier, records expire after a minute; the consumers have read them by then.
func topicSettings(remote bool) map[string]*string {
	s := map[string]*string{
		codecSetting:    kadm.StringPtr("zstd"),
		"segment.ms":    kadm.StringPtr("8000"),
		"segment.bytes": kadm.StringPtr("1048576"),
		"retention.ms":  kadm.StringPtr("60000"),
	}
	if remote {
		s["retention.ms"] = kadm.StringPtr("3600000")
		s["local.retention.ms"] = kadm.StringPtr("10000")
		s[remoteSetting] = kadm.StringPtr("true")
		s[lagSetting] = new(targetLagMs)
		s[formatSetting] = kadm.StringPtr("auto")
	}
	return s
}

// Options configure a run of the demo.
type Options struct {
	Endpoints Endpoints
	Rate      float64 // records per second; 0 means no limit
	// Records ends the demo once this many were acknowledged and consumed. 0 means no limit.
	Records int64
	// Layout is the topic's storage.layout from this run on.
	Layout string
	// L0Bytes returns the size of all L0 objects.
	L0Bytes func() int64
	// Memory returns Redis's used memory in bytes.
	Memory func(context.Context) (int64, error)
	// Tier returns the topic's segments. Its Codec is left empty.
	Tier     func(context.Context) (Tier, error)
	Install  Installer
	Terminal *Terminal // if nil, one plain line per second goes to Out
	Out      io.Writer
	Random   *rand.Rand
	Now      func() time.Time
}

// run is a running demo.
type run struct {
	opt     Options
	client  *kgo.Client // produces
	members []*kgo.Client
	admin   *kadm.Client
	started time.Time

	purchases *purchaseEncoder // nil without a table
	query     *liveQuery       // nil without a table

	acked, failed atomic.Int64
	read          consumption
	codec         string // of the topic's values in Redis
	latency       latencies
	allAcked      chan struct{} // closed when Options.Records were acknowledged
	allRead       chan struct{} // closed when as many were consumed
	finish        sync.Once     // closes allRead

	mu          sync.Mutex
	lastEvent   string
	lastProblem string
}

// Run produces, consumes and displays until Options.Records were consumed or ctx ends, which is not an error. It
// returns the number of acknowledged records.
func Run(ctx context.Context, o Options) (int64, error) {
	r := &run{opt: o, allAcked: make(chan struct{}), allRead: make(chan struct{})}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	defer r.close()
	if err := r.connect(ctx); err != nil {
		if ctx.Err() != nil {
			return 0, nil
		}
		return 0, err
	}
	r.started = o.Now()
	var running sync.WaitGroup
	running.Go(func() { r.produce(ctx) })
	for _, member := range r.members {
		running.Go(func() { r.consume(ctx, member) })
	}
	if o.Endpoints.Catalog != "" {
		r.query = newLiveQuery(o.Endpoints.HTTP)
		r.query.hasRollup = true
		running.Go(func() { r.query.run(ctx, o.Install, func() bool { return r.acked.Load() > 0 }) })
	}
	running.Go(func() { r.show(ctx) })
	select {
	case <-ctx.Done():
	case <-r.allRead:
	}
	stop()
	running.Wait()
	r.leave()
	return r.acked.Load(), nil
}

// close closes the clients that connect opened.
func (r *run) close() {
	for _, client := range append(r.members, r.client) {
		if client != nil {
			client.Close()
		}
	}
}

// connect creates the topic and opens a producer and the members of the group.
func (r *run) connect(ctx context.Context) error {
	seed := kgo.SeedBrokers(r.opt.Endpoints.Kafka)
	setup, err := kgo.NewClient(seed)
	if err != nil {
		return fmt.Errorf("connect to the broker: %w", err)
	}
	defer setup.Close()
	admin := kadm.NewClient(setup)
	if err := r.prepare(ctx, admin); err != nil {
		return err
	}
	if r.opt.Endpoints.Catalog != "" {
		r.purchases, err = preparePurchases(ctx, admin, r.opt.Endpoints.HTTP)
		if err != nil {
			r.noteError(err)
		}
	}
	var linger time.Duration
	if r.opt.Layout == "shared" {
		linger = 100 * time.Millisecond // so that five requests in flight cover a flush interval
	}
	r.client, err = kgo.NewClient(seed, kgo.ClientID("korvet-demo"), kgo.ProducerLinger(linger))
	if err != nil {
		return fmt.Errorf("connect to the broker: %w", err)
	}
	r.admin = kadm.NewClient(r.client)
	return r.openMembers()
}

// prepare sets up the topic, and records the offsets at which this run's records begin.
func (r *run) prepare(ctx context.Context, admin *kadm.Client) error {
	current, err := ensureTopic(ctx, admin, Topic, Partitions, topicSettings(r.opt.Endpoints.Catalog != ""))
	if err != nil {
		return err
	}
	if current[layoutSetting] != r.opt.Layout {
		if err := alter(ctx, admin, Topic,
			kadm.AlterConfig{Op: kadm.SetConfig, Name: layoutSetting, Value: &r.opt.Layout}); err != nil {
			return fmt.Errorf("set the layout of topic %s: %w", Topic, err)
		}
	}
	r.codec = current[codecSetting]
	ends, err := admin.ListEndOffsets(ctx, Topic)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return fmt.Errorf("list offsets of topic %s: %w", Topic, err)
	}
	ends.Each(func(o kadm.ListedOffset) {
		if int(o.Partition) < Partitions {
			r.read.from[o.Partition] = o.Offset
		}
	})
	return nil
}

// produce sends events at the configured rate.
func (r *run) produce(ctx context.Context) {
	shop := NewShop(r.opt.Random)
	began := r.opt.Now()
	for sent := int64(0); ctx.Err() == nil && (r.opt.Records == 0 || sent < r.opt.Records); sent++ {
		if !pace(ctx, r.opt.Rate, sent, r.opt.Now().Sub(began)) {
			return
		}
		now := r.opt.Now()
		e := shop.Next(now)
		record := &kgo.Record{Topic: Topic, Key: []byte(e.Key), Value: e.Value, Timestamp: now}
		for _, h := range e.Headers {
			record.Headers = append(record.Headers, kgo.RecordHeader{Key: h[0], Value: []byte(h[1])})
		}
		// Stopping the demo does not cancel a record: it is acknowledged, or fails when the client closes.
		r.client.Produce(context.WithoutCancel(ctx), record, func(_ *kgo.Record, err error) {
			r.acknowledged(now, e, err)
		})
		if e.purchase != nil && r.purchases != nil {
			r.producePurchase(ctx, e.purchase)
		}
	}
}

// pace waits until the next record is due at a rate per second. It returns false if ctx ends first.
func pace(ctx context.Context, rate float64, sent int64, elapsed time.Duration) bool {
	if rate <= 0 {
		return true
	}
	due := time.Duration(float64(sent) / rate * float64(time.Second))
	early := due - elapsed
	if early <= 0 {
		return true
	}
	return wait.Sleep(ctx, early)
}

func (r *run) acknowledged(sent time.Time, e Event, err error) {
	if err != nil {
		r.failed.Add(1)
		r.noteError(err)
		return
	}
	r.latency.add(r.opt.Now().Sub(sent))
	if r.acked.Add(1) == r.opt.Records {
		close(r.allAcked)
	}
	r.mu.Lock()
	r.lastEvent = e.Key + " " + string(e.Value)
	r.mu.Unlock()
}

func (r *run) noteError(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lastProblem = err.Error()
}
