package tornwrite

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/compaction/rewrite"
)

var (
	keys  = redisstream.NewKeys("korvet", "t", 0)
	claim = redisstream.Claim{TopicID: "0198c0de000070008000000000000001", Fence: 1}
)

// fixture is one partition on a real Redis with an append-only file, and the partition's leader.
type fixture struct {
	*redistest.Server
	t       testing.TB
	options redisconn.Options
	store   *redisstream.Store
	admin   *redisconn.Server
	damaged []Damage

	token string
	ms    uint64 // the latest append time
	end   int64
}

func newFixture(t testing.TB, args ...string) *fixture {
	f := &fixture{t: t}
	f.Server = redistest.Start(t, append([]string{"--appendonly", "yes", "--appendfsync", "no"}, args...)...)
	f.options = redisconn.Options{Network: "tcp", Address: f.Addr(), DialTimeout: time.Minute}
	f.connect()
	t.Cleanup(f.disconnect)
	return f
}

func (f *fixture) must(_ any, err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) connect() {
	options := redisio.Options{Options: f.options, WriteConnections: 1, ReadConnections: 1}
	f.store = redisstream.NewStore(redisio.Open(options, slog.New(slog.DiscardHandler)))
	admin, err := redisconn.DialServer(f.t.Context(), f.options)
	f.must(admin, err)
	f.admin = admin
}

func (f *fixture) disconnect() {
	f.store.Close()
	f.admin.Close()
}

func (f *fixture) restart(aof []byte) {
	f.disconnect()
	f.RestartWithAOF(aof)
	f.connect()
}

func (f *fixture) do(command ...string) resp.Value {
	f.t.Helper()
	reply, err := f.admin.Do(f.t.Context(), command...)
	f.must(reply, err)
	return reply
}

// transaction takes commands whose arguments are separated by spaces.
func (f *fixture) transaction(commands ...string) {
	f.do("MULTI")
	for _, command := range commands {
		f.do(strings.Fields(command)...)
	}
	f.do("EXEC")
}

// sweep fails the test if a script fails.
func (f *fixture) sweep() {
	f.t.Helper()
	var log strings.Builder
	sweeper := Sweeper{
		Namespace: "korvet", Log: slog.New(slog.NewTextHandler(&log, nil)),
		OnDamage: func(d Damage) { f.damaged = append(f.damaged, d) },
	}
	primary := redisconn.NewPrimary{Server: f.admin, RunID: f.Info("run_id"), KeyOn: func(key string) string { return key }}
	f.must(nil, sweeper.Sweep(f.t.Context(), primary))
	if strings.Contains(log.String(), "cannot protect") {
		f.t.Fatal(log.String())
	}
}

func (f *fixture) conn() redisio.Conn {
	c, err := redisio.Await(f.t.Context(), func(done func(redisio.Conn, error)) { f.store.Acquire(keys.Stream, done) })
	f.must(c, err)
	return c
}

// fence makes a new process the leader.
func (f *fixture) fence() {
	f.token = rand.Text()
	q := redisstream.FenceRequest{
		Owner: f.token + "/boot", Token: f.token, TopicID: claim.TopicID, LeaseMs: 3000,
		MinLastSeq: redisstream.BeforeFirst, Force: func(string) bool { return true },
	}
	result, err := redisio.Await(f.t.Context(), func(done func(redisstream.FenceResult, error)) {
		redisstream.Fence(f.conn(), keys, q, done)
	})
	f.must(result, err)
	f.ms = max(result.Now, result.Floor+1)
	f.end = redisstream.EndOffset(result.LastSeq)
}

// randomRecords is an endless cursor over values of this many bytes, roughly.
type randomRecords int

func (size randomRecords) Next(r *record.Record) bool {
	*r = record.Record{Value: append([]byte(rand.Text()), bytes.Repeat([]byte("."), int(size))...)}
	return true
}

func (f *fixture) append(sources ...redisstream.Source) {
	a := &redisstream.Append{
		Token: f.token, Ms: f.ms, Base: f.end, Expiry: f.ms + 3000, Sources: sources,
		Fields: []redisstream.Field{{Name: "p:" + rand.Text(), Value: "a producer's state"}},
	}
	done := make(chan error, 1)
	redisstream.NewAppender(keys).Send(f.conn(), a, func(err error) { done <- err })
	f.must(nil, <-done)
	f.end = redisstream.EndOffset(a.Last().Seq)
}

func (f *fixture) appendRecords() { f.append(redisstream.Source{Records: randomRecords(0), Count: 2}) }

func (f *fixture) abort(producer int64) {
	marker := &redisstream.Marker{Abort: &redisstream.Abort{ProducerID: producer}}
	f.append(redisstream.Source{Marker: marker, Count: 1})
}

func (f *fixture) status() *redisstream.PartitionStatus {
	status, err := f.store.ReadStatus(f.t.Context(), keys)
	f.must(status, err)
	return &status
}

func (f *fixture) roll() {
	_, rolled, err := f.store.Roll(f.t.Context(), keys, claim, f.status().Open)
	f.must(rolled, err)
}

func (f *fixture) writer() *rewrite.Writer {
	return &rewrite.Writer{Store: f.store, Keys: keys, Claim: claim, Open: f.status().Open}
}

var commandStart = regexp.MustCompile(`\*\d+\r\n\$`)

// tears runs an operation, and returns the files that a crash in each of its commands would leave.
func (f *fixture) tears(operation func(*fixture)) (files [][]byte) {
	before := len(f.ReadAOF())
	operation(f)
	file := f.ReadAOF()
	for _, start := range commandStart.FindAllIndex(file[before:], -1) {
		files = append(files, file[:before+start[1]])
	}
	if len(files) < 3 {
		f.t.Fatalf("the operation has written no transaction: %q", file[before:])
	}
	return files
}

// log describes the records, aborts and producers as readers and the next leader find them.
func (f *fixture) log() string {
	status := f.status()
	lines := []string{fmt.Sprint("end ", redisstream.EndOffset(status.LastSeq))}
	next := status.LocalStart
	for _, stream := range status.Streams(keys) {
		for _, entry := range f.do("XRANGE", stream, "-", "+").Elems {
			id, _ := redisstream.ParseID(entry.Elems[0].Str)
			if int64(id.Seq) >= next {
				lines = append(lines, fmt.Sprintf("%v %.30q", id, entry.Elems[1].Elems[1].Str))
				next = int64(id.Seq) + 1
			}
		}
	}

	for _, entry := range f.do("XRANGE", keys.Aborts(), "-", "+").Elems {
		lines = append(lines, "abort "+entry.Elems[0].Str+" "+entry.Elems[1].Elems[1].Str)
	}
	for _, field := range slices.Sorted(maps.Keys(f.hash(f.stateKey()))) {
		if strings.HasPrefix(field, "p:") {
			lines = append(lines, field)
		}
	}
	return strings.Join(lines, "\n")
}

func (f *fixture) stateKey() string { return keys.State(f.do("HGET", keys.Leader, "token").Str) }

func (f *fixture) hash(key string) map[string]string {
	fields := map[string]string{}
	f.do("HGETALL", key).Pairs(func(field string, value resp.Value) { fields[field] = value.Str })
	return fields
}

// everything adds the partition's hashes and some other keys to log.
func (f *fixture) everything() string {
	return fmt.Sprintln(f.log(), f.hash(keys.Segments), f.hash(keys.Epochs), f.hash(f.stateKey()),
		f.hash("korvet:commit:a}b"), f.do("SCARD", "korvet:groups").Int, f.do("GET", "korvet:counter").Str,
		f.do("ZRANGE", "korvet:open", "0", "-1", "WITHSCORES").Elems, len(f.do("XINFO", "GROUPS", keys.Stream).Elems))
}
