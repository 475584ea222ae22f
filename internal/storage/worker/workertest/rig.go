// Package workertest provides a Redis with partitions for tests of the worker and its subpackages. It imports none of
// them.
package workertest

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// Rig is a real Redis whose streams a test fills with records of any age. The test supplies the worker.
type Rig struct {
	*testing.T
	Redis      *redistest.Server
	Client     rueidis.Client
	LocalStore *redisstream.Store
	Schema     *topicconfig.Schema
	Topics     Topics
	Seen       *Observer
	Logged     *strings.Builder
	// Work runs one tick of the worker under test.
	Work func(ctx context.Context) error
}

// OpenLocalStore opens the local tier on a Redis, and closes it when the test ends.
func OpenLocalStore(t testing.TB, uri string) *redisstream.Store {
	t.Helper()
	parsed, err := redisconn.ParseURI(uri)
	if err != nil {
		t.Fatal(err)
	}
	o := redisio.Options{Options: parsed}
	o.WriteConnections, o.ReadConnections = 1, 2
	o.DialTimeout = 20 * time.Second
	s := redisstream.NewStore(redisio.Open(o, slog.New(slog.DiscardHandler)))
	t.Cleanup(s.Close)
	return s
}

// New returns a rig with its own Redis, which is started with args.
func New(t *testing.T, args ...string) *Rig {
	t.Helper()
	return On(t, redistest.Start(t, args...))
}

// On returns a rig on an existing Redis.
func On(t *testing.T, redis *redistest.Server) *Rig {
	t.Helper()
	r := &Rig{T: t, Redis: redis, Seen: &Observer{}, Logged: &strings.Builder{}}
	r.Client = r.Redis.Client()
	schema, problems := topicconfig.New(topicconfig.Options{})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	r.Schema, r.LocalStore = schema, OpenLocalStore(t, r.Redis.URI())

	// The store connects in the background. A reader that began before that would take it for a change of the server.
	redistest.Eventually(t, "the first connection", func() bool { return r.LocalStore.Identity() != redisio.Identity{} })
	return r
}

// Logger returns a logger that writes to Logged.
func (r *Rig) Logger() *slog.Logger { return slog.New(slog.NewTextHandler(r.Logged, nil)) }

// Create creates a topic with one partition that has a leader.
func (r *Rig) Create(name string, configs map[string]string) *Part {
	r.Helper()
	id := uuid.Must(uuid.NewV7())
	topic := &metadata.Topic{Name: name, ID: id, Configs: configs, Config: r.Schema.Effective(name, configs)}
	r.Topics.List = append(r.Topics.List, topic)
	return r.AddPartition(topic)
}

// AddPartition adds a partition that has a leader to a topic.
func (r *Rig) AddPartition(topic *metadata.Topic) *Part {
	r.Helper()
	p := &Part{
		Rig: r, Keys: redisstream.NewKeys("korvet", topic.Name, topic.Partitions), Topic: topic,
		Number: topic.Partitions,
	}
	topic.Partitions++
	r.Do("HSET", p.Keys.Leader, "topic", fmt.Sprintf("%x", topic.ID[:]), "owner", "1/x", "token", "T", "epoch", "0")
	r.Do("XGROUP", "CREATE", p.Keys.Stream, "x", "0", "MKSTREAM")
	r.Do("XGROUP", "DESTROY", p.Keys.Stream, "x")
	r.Do("XSETID", p.Keys.Stream, "1-18446744073709551615")
	return p
}

// Do sends a command.
func (r *Rig) Do(args ...string) rueidis.RedisMessage {
	r.Helper()
	m, err := r.Client.Do(r.Context(), r.Client.B().Arbitrary(args...).Build()).ToMessage()
	if err != nil && !rueidis.IsRedisNil(err) {
		r.Fatalf("%s: %v", strings.Join(args, " "), err)
	}
	return m
}

// Now returns the current time in Unix milliseconds.
func (r *Rig) Now() int64 { return time.Now().UnixMilli() }

// Tick runs one tick and fails the test if it returns an error.
func (r *Rig) Tick() {
	r.Helper()
	if err := r.Work(r.Context()); err != nil {
		r.Fatalf("tick: %v", err)
	}
}

// Hours formats a number of hours as a setting in milliseconds.
func Hours(n int) string { return fmt.Sprint((time.Duration(n) * time.Hour).Milliseconds()) }
