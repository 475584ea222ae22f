package production

import (
	"crypto/rand"
	"net/http"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

const watchedRecordBytes = 900_000

var watchedTopics = map[string][]string{
	"record":           nil,
	"batch":            {"storage.layout=batch"},
	"shared":           {"storage.layout=shared"},
	"tiered":           {tierOn},
	"compacted":        {"cleanup.policy=compact", "min.cleanable.dirty.ratio=1"},
	"tiered-compacted": {tierOn, "cleanup.policy=compact", "storage.layout=batch"},
}

func TestWatchingTopicsTransfersNoRecords(t *testing.T) {
	quickTicks := []string{"--korvet.storage.worker.tick-interval=1s"}
	for name, profile := range map[string]harness.Profile{
		"default settings": {},
		"quick ticks":      {Args: quickTicks},
		"cluster":          {Args: quickTicks, Topology: harness.Cluster},
		"sentinel":         {Args: quickTicks, Topology: harness.Sentinel},
	} {
		t.Run(name, func(t *testing.T) {
			p := startTopology(t, profile)
			w := &topicWatcher{T: t, Production: p, client: manualClient(t, p.Seeds()), awaitTicks: profile.Args != nil}
			for topic, settings := range watchedTopics {
				job := harness.Job{Seeds: p.Seeds(), Topic: topic, Partitions: 1}
				job.Create(t, settings...)
			}

			// A first status, a copy or a compaction pass does read records, so not every round is free of them.
			for _, busy := range []bool{true, false} {
				var rounds []int
				for len(rounds) == 0 || rounds[len(rounds)-1] >= watchedRecordBytes {
					if len(rounds) == 8 {
						t.Fatalf("busy %t: Redis sent records in every round: %d bytes", busy, rounds)
					}
					rounds = append(rounds, w.round(busy))
				}
				t.Logf("busy %t: %d bytes", busy, rounds)
			}
		})
	}
}

// topicWatcher does what monitoring does.
type topicWatcher struct {
	*testing.T
	*harness.Production
	client     *kgo.Client
	awaitTicks bool
}

// round looks at each topic, after an append if busy is set. It returns the bytes that Redis has sent meanwhile.
func (w *topicWatcher) round(busy bool) int {
	before := w.sentToClients()
	broker := w.Brokers[0]
	admin := kadm.NewClient(w.client)

	paths := []string{"/metrics", "/api/v1/cluster", "/api/v1/topics", "/api/v1/tables", "/api/v1/groups"}
	for topic := range watchedTopics {
		paths = append(paths, "/api/v1/topics/"+topic)
		if busy {
			record := &kgo.Record{Topic: topic, Key: []byte(rand.Text()), Value: make([]byte, watchedRecordBytes)}
			rand.Read(record.Value)
			w.check(w.client.ProduceSync(w.Context(), record).FirstErr())
		}
	}
	for _, path := range paths {
		if status, body := broker.Get(path); status != http.StatusOK {
			w.Fatalf("%s: %d %s", path, status, body)
		}
	}

	_, err := admin.DescribeAllLogDirs(w.Context(), nil)
	w.check(err)
	starts, err := admin.ListStartOffsets(w.Context())
	w.check(err)
	ends, err := admin.ListEndOffsets(w.Context())
	w.check(err)
	w.check(admin.CommitAllOffsets(w.Context(), "behind", starts.Offsets()))

	if w.awaitTicks {
		// The ticks leave time to mirror this commit. After the next append, that would take a search.
		w.check(admin.CommitAllOffsets(w.Context(), "readers", ends.Offsets()))

		const ticks = "korvet_storage_worker_tick_seconds_count"
		done := broker.Metric(ticks)
		redistest.Eventually(w, "a whole tick", func() bool { return broker.Metric(ticks) >= done+2 })
	}
	return w.sentToClients() - before
}

func (w *topicWatcher) sentToClients() (bytes int) {
	servers := []*redistest.Server{w.Redis}
	if w.Deployment != nil {
		servers = w.Deployment.Servers()
	}

	for _, server := range servers {
		all, err := strconv.Atoi(server.Info("total_net_output_bytes"))
		w.check(err)
		toReplicas, err := strconv.Atoi(server.Info("total_net_repl_output_bytes"))
		if err != nil {
			harness.MissingPrerequisite(w.T, "needs Redis 7, which counts the bytes for replicas apart")
		}
		bytes += all - toReplicas
	}
	return bytes
}

func (w *topicWatcher) check(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}
