// Package queue reads a topic of package load as a share group while the broker or its dependencies are failing, and
// records every delivery and acknowledgement for package checker. Its members send raw requests, because the checker
// has to know when each fetch was sent.
package queue

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	mrand "math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/test/faults/checker"
)

const (
	// deliveryLimit is the highest that brokers allow by default. Only a record whose deliveries were lost this often
	// could be given up without the history showing it.
	deliveryLimit       = 10
	membersPerPartition = 2
	requestTimeout      = 5 * time.Second
	pause               = 100 * time.Millisecond
)

// Config describes a queue.
type Config struct {
	Brokers      []string
	Group, Topic string
	Partitions   int
	Seed         uint64
	Options      []kgo.Opt // of the members
}

// Queue is a running share group. It is safe for concurrent use.
type Queue struct {
	cfg     Config
	admin   *kgo.Client
	clock   atomic.Int64
	stop    context.CancelFunc
	running sync.WaitGroup

	mu        sync.Mutex
	run       checker.QueueRun
	confirmed []int // verdicts by partition
	errors    map[string]int
}

// Start sets the group's settings and start offsets, and starts its members.
func Start(ctx context.Context, cfg Config) (_ *Queue, err error) {
	q := &Queue{cfg: cfg, confirmed: make([]int, cfg.Partitions), errors: map[string]int{}}
	q.run.DeliveryLimit = deliveryLimit
	if q.admin, err = q.newClient(); err != nil {
		return nil, err
	}
	ctx, q.stop = context.WithCancel(ctx)
	defer func() {
		if err != nil {
			q.Abort()
		}
	}()
	if err := q.create(ctx); err != nil {
		return nil, fmt.Errorf("create share group %s: %w", cfg.Group, err)
	}
	for i := range cfg.Partitions * membersPerPartition {
		m := &member{
			Queue: q, id: rand.Text(), partition: int32(i % cfg.Partitions),
			random: mrand.New(mrand.NewPCG(cfg.Seed, uint64(i))),
		}
		if m.client, err = q.newClient(); err != nil {
			return nil, err
		}
		q.running.Go(func() { m.work(ctx) })
	}
	return q, nil
}

func (q *Queue) newClient() (*kgo.Client, error) {
	options := []kgo.Opt{
		kgo.SeedBrokers(q.cfg.Brokers...), kgo.MetadataMinAge(pause), kgo.RetryBackoffFn(func(int) time.Duration { return pause }),
	}
	return kgo.NewClient(append(options, q.cfg.Options...)...)
}

func (q *Queue) create(ctx context.Context) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: q.cfg.Group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.delivery.count.limit", Value: new(strconv.Itoa(deliveryLimit))},
			{Name: "share.record.lock.duration.ms", Value: new("15000")},
		},
	}
	request := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	altered, err := request.RequestWith(ctx, q.admin)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(altered.Resources[0].ErrorCode); err != nil {
		return err
	}
	starts := kadm.Offsets{}
	for p := range int32(q.cfg.Partitions) {
		starts.AddOffset(q.cfg.Topic, p, 0, -1)
	}
	return poll(ctx, func(ctx context.Context) error { // the coordinator may not know the topic yet
		reset, err := kadm.NewClient(q.admin).AlterShareGroupOffsets(ctx, q.cfg.Group, starts)
		return cmp.Or(err, reset.Error())
	})
}

// poll repeats an attempt until it succeeds or ctx ends.
func poll(ctx context.Context, attempt func(context.Context) error) error {
	for ; ; time.Sleep(pause) {
		limited, cancel := context.WithTimeout(ctx, requestTimeout)
		err := attempt(limited)
		if cancel(); err == nil || ctx.Err() != nil {
			return err
		}
	}
}

// Watch returns a function that lists the partitions in which no verdict has been confirmed since this call.
func (q *Queue) Watch() func() []string {
	q.mu.Lock()
	defer q.mu.Unlock()
	before := slices.Clone(q.confirmed)
	return func() (stalled []string) {
		q.mu.Lock()
		defer q.mu.Unlock()
		for p, n := range q.confirmed {
			if n == before[p] {
				stalled = append(stalled, fmt.Sprintf("share group %s on %s/%d", q.cfg.Group, q.cfg.Topic, p))
			}
		}
		return stalled
	}
}

// Finish waits until the brokers report no lag, and stops the members. Call it once the producers have stopped. It
// also returns how often the members got each error.
func (q *Queue) Finish(ctx context.Context) (checker.QueueRun, map[string]int, error) {
	err := poll(ctx, func(ctx context.Context) error {
		described, err := kadm.NewClient(q.admin).DescribeShareGroupOffsets(ctx, q.cfg.Group)
		for p := range int32(q.cfg.Partitions) {
			if o, ok := described[q.cfg.Group].Offsets.Lookup(q.cfg.Topic, p); err == nil && (!ok || o.Lag != 0) {
				err = fmt.Errorf("share group %s has not finished partition %d: %+v", q.cfg.Group, p, o)
			}
		}
		return err
	})
	q.Abort()
	return q.run, maps.Clone(q.errors), err
}

// Abort stops the members.
func (q *Queue) Abort() {
	q.stop()
	q.running.Wait()
	q.admin.Close()
}
