package model

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// fixture is a Redis on which programs run one after another.
type fixture struct {
	server    *redistest.Server
	redis     rueidis.Client
	uri       redisio.Options
	layout    record.Layout // the default of the next program
	compacted bool          // programs begin with a topic that is both compacted and tiered
	done      counters
	dir       string // of the remote tier
	opened    int    // number of programs so far
}

func newFixture(t *testing.T) *fixture {
	// only the process is killed, so no fsync is needed
	server := redistest.Start(t, "--appendonly", "yes", "--appendfsync", "no")
	parsed, err := redisconn.ParseURI(server.URI())
	if err != nil {
		t.Fatal(err)
	}
	uri := redisio.Options{Options: parsed}
	// With several connections the client picks one at random, so killRedis could leave a broken one behind.
	client, err := rueidis.NewClient(rueidis.ClientOption{
		InitAddress: []string{server.Addr()}, DisableCache: true, DisableRetry: true, ForceSingleClient: true,
		PipelineMultiplex: -1,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &fixture{server: server, redis: client, uri: uri, dir: t.TempDir()}
}

// world is the state of one program: a topic's partitions, their model logs and the brokers that may lead them.
type world struct {
	*fixture
	*part      // the current step's partition
	schema     *topicconfig.Schema
	parts      []*part
	ctx        context.Context
	seed       uint64
	source     *rand.PCG // of rnd
	rnd        *rand.Rand
	stepsTaken uint64
	store      *metadata.Store
	topic      *metadata.Topic
	brokers    [2]*broker
	instances  int   // broker and worker instances started so far
	cacheBytes int64 // of a broker's batch cache
	stalled    []stalledRead
	dead       sync.Map
	worker     *storageWorker
	helpers    []*helpers         // of all storage workers so far
	external   *redisstream.Store // for checks and external changes, outside any broker or worker
	history    []string           // the steps so far, for failure reports

	expectedWarnings []string // parts of lines that the storage worker may log

	remote       remoteTier
	live         liveReaders
	largestBatch int // bytes of the largest batch that was stored as one entry
}

// producer tracks the batches that one producer has sent.
type producer struct {
	identity             // of its next batch
	sent     []sentBatch // newest last; idempotent ones only
}

// sentBatch is one acknowledged batch of an idempotent producer.
type sentBatch struct {
	by      identity
	base    int64
	records []Record
}

// open flushes Redis and sets up one program. If settings is nil, the topic gets random ones.
func (s *fixture) open(ctx context.Context, seed uint64, settings map[string]string) (*world, error) {
	source := rand.NewPCG(seed, 1)
	w := &world{fixture: s, ctx: ctx, seed: seed, source: source, rnd: rand.New(source)}
	w.cacheBytes = [...]int64{1, 16 << 10, 64 << 20}[w.rnd.IntN(3)]
	var problems []error
	w.schema, problems = topicconfig.New(topicconfig.Options{
		RemoteStorage: true, Defaults: map[string]string{"storage.layout": s.layout.String()},
	})
	if len(problems) > 0 {
		return nil, problems[0]
	}
	w.prepareTier()
	partitions := 1
	if settings == nil {
		settings, partitions = w.randomSettings(), 1+w.rnd.IntN(3)
	}
	if err := s.redis.Do(ctx, s.redis.B().Flushall().Build()).Error(); err != nil {
		return nil, fmt.Errorf("empty redis: %w", err)
	}
	var err error
	w.store, err = metadata.Open(ctx, s.redis, metadata.Options{
		Namespace: "korvet", BrokerID: 1, Host: "localhost", Port: 1, Timeout: 20 * time.Second, Schema: w.schema,
		Log:    slog.New(slog.DiscardHandler),
		Tables: w.remote.path + "/korvet",
	})
	if err != nil {
		return nil, err
	}
	if w.topic, err = w.store.Topics.Create(ctx, "t", int32(partitions), settings); err != nil {
		return nil, err
	}
	w.history = append(w.history,
		fmt.Sprintf("create the topic with %d partitions and %v, default layout %v, cache %d B, %v",
			partitions, settings, s.layout, w.cacheBytes, &w.remote))
	for range partitions {
		w.addPart()
	}
	w.part = w.parts[0]
	if partitions > 1 || w.rnd.IntN(2) == 0 {
		if err := w.beginAt(bases[w.rnd.IntN(len(bases))]); err != nil {
			return nil, err
		}
	}
	w.external, w.worker = w.connectTo(s.uri.Address), w.startWorker(s.uri.Address)
	for i := range w.brokers {
		w.brokers[i] = w.startBroker(i + 1)
	}
	return w, nil
}

// close stops everything that open started.
func (w *world) close() {
	for _, b := range w.brokers {
		b.crash()
	}
	w.live.close()
	w.closeHelpers()
	w.worker.localStore.Close()
	w.external.Close()
	w.removeTier()
}

func (w *world) trace(format string, args ...any) {
	w.history = append(w.history, fmt.Sprintf("%d: ", w.ref.Partition)+fmt.Sprintf(format, args...))
}

func (w *world) broker() *broker { return w.brokers[w.active] }

func (w *world) isDead(owner string) bool {
	_, dead := w.dead.Load(owner)
	return dead
}

// now is Redis's time in ms.
func (w *world) now() (uint64, error) {
	t, err := w.redis.Do(w.ctx, w.redis.B().Time().Build()).AsIntSlice()
	if err != nil || len(t) != 2 {
		return 0, fmt.Errorf("ask redis for its time: %w", err)
	}
	return uint64(t[0]*1000 + t[1]/1000), nil
}
