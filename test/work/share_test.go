package work

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func shares(topic string) string { return "korvet:storage:shares:{" + stream(topic) + "}" }

// shareConsumer joins a new share group that begins at an offset.
func (w *world) shareConsumer(group, topic string, at int64, options ...kgo.Opt) *kgo.Client {
	w.Helper()
	if _, err := w.admin.AlterShareGroupOffsets(w.Context(), group, kadm.Offsets{topic: {0: {At: at}}}); err != nil {
		w.Fatalf("create share group %s: %v", group, err)
	}
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(w.broker.Addr), kgo.ShareGroup(group), kgo.ConsumeTopics(topic))...)
	if err != nil {
		w.Fatal(err)
	}
	return c
}

// share accepts every other record of a fetch, which makes a share group's state as large as it gets.
func (w *world) share(topic string, at int64) {
	w.Helper()
	c := w.shareConsumer("queue-"+topic, topic, at, kgo.ShareMaxRecords(4000), kgo.FetchMaxWait(20*time.Millisecond))
	defer c.Close()
	records := c.PollFetches(w.Context()).Records()
	for i, r := range records {
		r.Ack([]kgo.AckStatus{kgo.AckRelease, kgo.AckAccept}[i%2])
	}
	if err := c.FlushAcks(w.Context()); err != nil || len(records) == 0 || w.number("EXISTS", shares(topic)) == 0 {
		w.Fatalf("%s: %d records were acknowledged: %v", topic, len(records), err)
	}
}

// responses counts a client's responses by API key.
type responses [kmsg.MaxKey + 1]atomic.Int64

func (r *responses) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	r[key].Add(1)
}

func TestIdleShareGroupCostsNoCommands(t *testing.T) {
	t.Parallel()
	w := &world{T: t, redis: redistest.Start(t)}
	var commands atomic.Int64
	sync := watch(t, w.redis, func(c command) {
		if slices.ContainsFunc(c.args, func(arg string) bool { return strings.Contains(arg, "quiet") }) {
			commands.Add(1)
		}
	})
	w.broker = harness.Start(t, harness.Options{Own: true, Redis: w.redis, Args: []string{
		"--korvet.broker.group-share-heartbeat-interval-ms=100ms",
	}})
	var err error
	if w.client, err = kgo.NewClient(kgo.SeedBrokers(w.broker.Addr)); err != nil {
		t.Fatal(err)
	}
	defer w.client.Close()
	w.admin = kadm.NewClient(w.client)
	w.create("quiet-topic")
	w.produce("quiet-topic", 1, 1, 0)
	var seen responses
	c := w.shareConsumer("quiet-group", "quiet-topic", 0, kgo.FetchMaxWait(20*time.Millisecond), kgo.WithHooks(&seen))
	defer c.Close()
	c.PollRecords(t.Context(), 1).Records()[0].Ack(kgo.AckAccept)
	go c.PollFetches(t.Context())
	redistest.Eventually(t, "50 fetches and 3 heartbeats without a command for the group or its topic", func() bool {
		before, fetches, beats := commands.Load(), seen[kmsg.ShareFetch].Load(), seen[kmsg.ShareGroupHeartbeat].Load()
		redistest.Eventually(t, "fetches and heartbeats", func() bool {
			return seen[kmsg.ShareFetch].Load() >= fetches+50 && seen[kmsg.ShareGroupHeartbeat].Load() >= beats+3
		})
		sync()
		return before > 0 && commands.Load() == before
	})
}
