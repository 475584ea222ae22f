package sim

import (
	"bytes"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// The simulated brokers' lease and Redis's initial time, in ms.
const (
	leaseMs         = 30
	firstMs         = 1_000_000_000_000
	timePlaceholder = 9_999_999_999_999 // placeholder for Redis's time, replaced on delivery
)

// Options select the events that occur in a run besides appends, takeovers and late messages.
type Options struct {
	Roll, Failover, Foreign, Recreate, Force, Refuse, Replicas, Move bool
	Without                                                          Rule
	Trace                                                            func(string)
	// Layout is the highest that appends use. One in four uses the record layout, as after a change of the setting.
	Layout record.Layout
	// Transactions excludes Failover and Recreate, which lose acknowledged writes.
	Transactions bool
}

// world is the state of one run.
type world struct {
	opt   Options
	rnd   *rand.Rand
	redis *redisConn
	reads *redisstream.Store // runs reads immediately
	log   *slog.Logger

	redisMs      uint64
	identity     redisio.Identity
	conns        []*conn
	brokers      []*broker
	incarnations []partition.Ref
	snap         *snapshot
	deletions    []deletion
	store        objectStore

	plain         *plainClient
	idempotent    []*idempotentClient
	readers       []*reader
	lost          map[string]bool  // acknowledged values that a failover lost
	acked         map[string]int64 // value -> offset, in the current incarnation
	seen          map[int64]string // offset -> value that readers saw, in the current incarnation
	gaps          []partition.Loss // that brokers have reported
	skipped       []skippedRange
	confirmed     int64 // log end that the replicas have
	confirmations []confirmation
	ends          map[*conn]string // for RuleScript: the log end as read before the fence

	tokens     int
	violations map[string]bool
	stats      Stats
}

// Stats count what happened, to show that a run exercised what it should.
type Stats struct {
	Acked, Failed, ForeignEntries, Failovers, Rolls, Incarnations, Refusals, Reads, Retries, Duplicates, Delivered,
	Aborts int
}

func newWorld(seed uint64, opt Options, redis *redisConn, reads *redisstream.Store) *world {
	w := &world{
		opt: opt, rnd: rand.New(rand.NewPCG(seed, 1)), redis: redis, reads: reads, log: slog.New(slog.DiscardHandler),
		redisMs: firstMs, lost: map[string]bool{}, acked: map[string]int64{}, seen: map[int64]string{},
		violations: map[string]bool{}, ends: map[*conn]string{},
	}
	redis.do("FLUSHDB")
	w.newIdentity()
	w.newIncarnation()
	for i := range 3 {
		w.brokers = append(w.brokers, newBroker(w, i))
	}
	w.plain = &plainClient{w: w}
	for i := range 2 {
		w.idempotent = append(w.idempotent, newIdempotentClient(w, int64(1000*(i+1))))
		w.readers = append(w.readers, &reader{w: w})
	}
	return w
}

func (w *world) chance(p float64) bool { return w.rnd.Float64() < p }

func (w *world) newIdentity() {
	w.stats.Failovers++
	w.identity = redisio.Identity{RunID: strconv.Itoa(w.stats.Failovers), ReplID: "r"}
}

// newIncarnation creates a new incarnation of the topic. Later incarnations have greater ids.
func (w *world) newIncarnation() {
	w.stats.Incarnations++
	id := uuid.UUID{0, 0, 0, 0, 0, byte(w.stats.Incarnations)}
	w.incarnations = append(w.incarnations, partition.Ref{Topic: "t", ID: id})
	w.acked, w.seen = map[string]int64{}, map[int64]string{}
	w.confirmed = 0
}

func (w *world) currentRef() partition.Ref { return w.incarnations[len(w.incarnations)-1] }

// keys returns the keys of the only partition. All incarnations share them.
func (w *world) keys() redisstream.Keys { return redisstream.NewKeys("korvet", "t", 0) }

// trace logs an event, for debugging one seed.
func (w *world) trace(what string, args ...any) {
	if w.opt.Trace != nil {
		w.opt.Trace(fmt.Sprintln(append([]any{w.redisMs - firstMs, what}, args...)...))
	}
}

func (w *world) violation(format string, args ...any) {
	w.violations[fmt.Sprintf(format, args...)] = true
}

// deliver executes the first request of a random connection, and reports whether there was one.
func (w *world) deliver() bool {
	waiting := slices.DeleteFunc(slices.Clone(w.conns), func(c *conn) bool { return len(c.queue) == 0 })
	if len(waiting) == 0 {
		return false
	}
	c := waiting[w.rnd.IntN(len(waiting))]
	m := c.queue[0]
	c.queue = c.queue[1:]
	w.stats.Delivered++
	values := w.execute(c, m.commands)
	w.trace("deliver", "conn", slices.Index(w.conns, c), "dead", c.dead, brief(m.commands), "->", brief(values))
	if m.reply == nil { // the sender has abandoned the connection
		return true
	}
	var encoded []byte
	for _, v := range values {
		encoded = encodeReply(encoded, v)
	}
	if err := m.reply.Read(resp.NewReader(bytes.NewReader(encoded))); err != nil {
		panic(fmt.Sprintf("a broker cannot read its reply: %v", err))
	}
	return true
}

// execute substitutes Redis's time, applies the disabled rule and runs the commands, sometimes while Redis rejects
// writes.
func (w *world) execute(c *conn, commands [][]string) []resp.Value {
	mark := strconv.Itoa(timePlaceholder)
	for _, args := range commands {
		for i := range args {
			if args[i] == mark {
				args[i] = strconv.FormatUint(w.redisMs, 10)
			}
		}
	}
	commands = w.breakRequest(c, commands)
	if w.opt.Refuse && commands[0][0] == "MULTI" && w.chance(0.1) {
		w.stats.Refusals++
		return w.executeRejecting(commands)
	}
	return w.breakReply(c, commands, w.redis.pipeline(commands))
}

// executeRejecting runs commands while Redis is out of memory, lacks its minimum replicas, or is itself a replica.
func (w *world) executeRejecting(commands [][]string) []resp.Value {
	states := [][2][]string{
		{{"CONFIG", "SET", "maxmemory", "1"}, {"CONFIG", "SET", "maxmemory", "0"}},
		{{"CONFIG", "SET", "min-replicas-to-write", "1"}, {"CONFIG", "SET", "min-replicas-to-write", "0"}},
		{{"REPLICAOF", "127.0.0.1", "1"}, {"REPLICAOF", "NO", "ONE"}},
	}
	state := states[w.rnd.IntN(len(states))]
	w.redis.do(state[0]...)
	values := w.redis.pipeline(commands)
	w.redis.do(state[1]...)
	return values
}

// snapshot is the state that a replica has when its primary dies.
type snapshot struct {
	dump        map[string]string
	acked       map[string]int64
	seen        map[int64]string
	incarnation int
	// Pending deletions are stored in Redis too, so a failover restores them.
	deletions []deletion
}

func (w *world) takeSnapshot() {
	s := &snapshot{
		dump: map[string]string{}, acked: maps.Clone(w.acked), seen: maps.Clone(w.seen),
		incarnation: len(w.incarnations), deletions: slices.Clone(w.deletions),
	}
	for _, k := range w.redis.do("KEYS", "*").Elems {
		s.dump[k.Str] = w.redis.do("DUMP", k.Str).Str
	}
	w.snap = s
}

// failover promotes the replica: writes since the snapshot are lost, and every connection is cut.
func (w *world) failover() {
	s := w.snap
	w.snap = nil
	if s == nil || s.incarnation != len(w.incarnations) {
		return
	}
	w.redis.do("FLUSHDB")
	for k, v := range s.dump {
		w.redis.do("RESTORE", k, "0", v)
	}
	for value := range w.acked {
		if _, kept := s.acked[value]; !kept {
			w.lost[value] = true
		}
	}
	w.acked, w.seen, w.deletions = s.acked, s.seen, s.deletions
	for _, r := range w.readers {
		r.next = min(r.next, int64(len(w.seen)))
	}
	w.newIdentity()
	if w.opt.Without == RuleCut { // simulate a client library that resends queued requests
		for _, c := range w.conns {
			c.identity = w.identity
		}
		return
	}
	for _, c := range w.conns {
		c.cut()
	}
}

// addForeignEntry adds a foreign entry, in a later ms than the newest entry. In the same ms it would take exactly the
// id that the owner uses next, which the protocol cannot tolerate.
func (w *world) addForeignEntry() {
	stream := w.keys().Stream
	if w.redis.do("EXISTS", stream).Int == 0 {
		return
	}
	last, _ := redisstream.ParseID(w.lastID())
	if last.Ms < w.redisMs && last.Seq != redisstream.BeforeFirst {
		w.redis.do("XADD", stream, strconv.FormatUint(w.redisMs, 10)+"-0", "f", "stranger")
		w.stats.ForeignEntries++
	}
}

// lastID is the stream's last id, or "".
func (w *world) lastID() string {
	v := w.redis.pipeline([][]string{{"XINFO", "STREAM", w.keys().Stream}})[0]
	last := ""
	v.Pairs(func(field string, value resp.Value) {
		if field == "last-generated-id" {
			last = value.Str
		}
	})
	return last
}

// brief formats commands and replies without script bodies and common key prefixes.
func brief(v any) string {
	_, text := redisstream.FenceScript()
	s := strings.ReplaceAll(fmt.Sprint(v), text, "FENCE")
	return strings.NewReplacer("korvet:storage:local:t:0", "B", "korvet:storage:", "", strconv.Itoa(firstMs)[:10], "T",
		" false ", " ", " 0 []", "").Replace(s)
}
