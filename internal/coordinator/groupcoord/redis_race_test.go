package groupcoord

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/testseed"
)

// Three coordinators claim, commit, save and delete one group, with their commands interleaved at random. Some commands
// are lost, and some replies.
func TestOnlyTheNewestClaimChangesAGroup(t *testing.T) {
	redis := redistest.Start(t)
	inspector, stores := redis.Client(), []*RedisStore{storeOf(t, redis), storeOf(t, redis), storeOf(t, redis)}
	for seed := range testseed.Range(100) {
		redis.Do("FLUSHDB")
		w := &raceRun{
			t: t, inspector: inspector, stores: stores, rnd: rand.New(rand.NewPCG(seed, 4)), seed: seed,
			offsets: map[int32]Offset{},
		}
		w.run()
		if t.Failed() {
			return
		}
	}
}

// raceRun is one seeded run. Only one command executes at a time.
type raceRun struct {
	t         *testing.T
	inspector rueidis.Client
	stores    []*RedisStore
	rnd       *rand.Rand
	seed      uint64
	loss      bool // some commands or replies are lost

	stored [2]map[string]string // the group's two hashes

	incarnation int // deletions so far
	holder      *raceActor
	offsets     map[int32]Offset // the stored offsets, by partition
	generation  int32            // the highest acknowledged in this incarnation
	newest      int32            // the highest of all
}

// raceActor is a coordinator. Its goroutine waits for its turn before each command.
type raceActor struct {
	w           *raceRun
	id          int
	store       *RedisStore
	token       Token
	incarnation int // that it claimed
	n           int32

	ready chan struct{} // it is about to send a command, or has ended
	turn  chan struct{}
	ended bool

	changed bool // a command of the current call changed the group
}

var errRaceLost = errors.New("lost")

func (w *raceRun) run() {
	w.loss = w.seed%2 == 1
	var actors []*raceActor
	for id, s := range w.stores {
		a := &raceActor{w: w, id: id, ready: make(chan struct{}), turn: make(chan struct{})}
		a.store = NewRedisStore(&raceClient{Client: s.client, a: a}, s.namespace, s.owner, s.timeout)
		a.store.Log = slog.New(slog.DiscardHandler)
		actors = append(actors, a)
		go func() {
			defer func() {
				a.ended = true
				a.ready <- struct{}{}
			}()
			for range 12 {
				a.call()
			}
		}()
		<-a.ready
	}
	for len(actors) > 0 {
		a := actors[w.rnd.IntN(len(actors))]
		a.turn <- struct{}{}
		if <-a.ready; a.ended {
			actors = slices.DeleteFunc(actors, func(b *raceActor) bool { return a == b })
		}
	}
	w.finish()
}

// call makes one random store call. No other actor runs between commands, so it may access the run's state.
func (a *raceActor) call() {
	a.n++
	ctx, w := context.Background(), a.w
	a.changed = false
	var err error
	what := "claim"
	switch k := w.rnd.IntN(10); {
	case k < 3 || a.token == 0:
		var l Loaded
		var t Token
		if t, l, err = a.store.Claim(ctx, "g"); err == nil {
			a.token = t
			w.checkLoaded(a, l)
		}
	case k < 7:
		what = "commit"
		o := someOffset(int32(w.rnd.IntN(3)), int64(a.id)<<32|int64(a.n))
		var removed []TopicPartition
		if w.rnd.IntN(3) == 0 {
			removed = []TopicPartition{{"orders", (o.Partition + 1) % 3}}
		}
		if err = a.store.Commit(ctx, "g", a.token, []Offset{o}, removed); err == nil && !a.changed {
			w.t.Errorf("seed %d: a commit succeeded and changed nothing", w.seed)
		}
	case k < 9:
		what = "save"
		w.newest++
		c := &group.Changes{
			Generation: w.newest, Group: fmt.Appendf(nil, "%d", a.incarnation),
			Members: map[string][]byte{"m": fmt.Appendf(nil, "%d", a.incarnation)},
		}
		if err = a.store.Save(ctx, "g", a.token, c); err == nil && a.incarnation == w.incarnation && w.holder == a {
			w.generation = c.Generation
		}
	default:
		what = "delete"
		err = a.store.Delete(ctx, "g", a.token)
	}
	if (errors.Is(err, ErrStale) || errors.Is(err, ErrRefused)) && what != "claim" && a.changed {
		w.t.Errorf("seed %d: a %s changed the group, and its error is %v", w.seed, what, err)
	}
	if err != nil {
		a.token = 0 // as the coordinator does: evict and claim again
	}
}

// checkLoaded compares a claim's result with the stored offsets and the current incarnation.
func (w *raceRun) checkLoaded(a *raceActor, l Loaded) {
	if w.holder != a {
		return // overtaken during the load, so the claim is fenced
	}
	found := map[int32]Offset{}
	for _, o := range l.Offsets {
		found[o.Partition] = o
	}
	if !maps.Equal(found, w.offsets) {
		w.t.Errorf("seed %d: loaded offsets %v, stored are %v", w.seed, found, w.offsets)
	}
	incarnation := fmt.Sprint(w.incarnation)
	if g := l.Group; g.Group != nil && (string(g.Group) != incarnation || string(g.Members["m"]) != incarnation) {
		w.t.Errorf("seed %d: incarnation %s has members of incarnation %s", w.seed, incarnation, g.Group)
	}
	if l.Group.Generation < w.generation {
		w.t.Errorf("seed %d: generation %d after %d was acknowledged", w.seed, l.Group.Generation, w.generation)
	}
}

// finish checks that an existing group's name is listed, and that an uncontended claim finds the stored state.
func (w *raceRun) finish() {
	s := w.stores[0]
	names, err := s.Names(w.t.Context())
	mustStore(w.t, err)
	if alive := len(w.stored[0]) > 0; !w.loss && alive != (len(names) == 1) {
		w.t.Errorf("seed %d: the group exists: %v, and the names are %v", w.seed, alive, names)
	}
	last := &raceActor{w: w}
	w.holder = last
	_, l := claimed(w.t, s, "g")
	w.checkLoaded(last, l)
}

// raceClient sends an actor's commands when it is its turn, and notes what each did to the group.
type raceClient struct {
	rueidis.Client
	a *raceActor
}

func (c *raceClient) Do(ctx context.Context, command rueidis.Completed) rueidis.RedisResult {
	a, w := c.a, c.a.w
	a.ready <- struct{}{}
	<-a.turn
	fate := 99
	if w.loss {
		fate = w.rnd.IntN(25)
	}
	if fate == 0 {
		return rueidis.NewErrorResult(errRaceLost)
	}
	r := c.Client.Do(ctx, command)
	w.recordEffect(a)
	if fate == 1 {
		return rueidis.NewErrorResult(errRaceLost)
	}
	return r
}

// recordEffect derives a command's effect from the hashes before and after it.
func (w *raceRun) recordEffect(a *raceActor) {
	before, after := w.stored, [2]map[string]string{}
	b := w.inspector.B
	for i, r := range w.inspector.DoMulti(context.Background(), b().Hgetall().Key(commitsOfG).Build(),
		b().Hgetall().Key(membersOfG).Build()) {
		var err error
		if after[i], err = r.AsStrMap(); err != nil {
			w.t.Errorf("read the group: %v", err)
		}
	}
	w.stored = after
	if maps.Equal(before[0], after[0]) && maps.Equal(before[1], after[1]) {
		return
	}
	a.changed = true
	oldToken, token := before[0][":token"], after[0][":token"]
	switch {
	case token == "" && oldToken != "": // deleted
		if w.holder != a {
			w.t.Errorf("seed %d: actor %d deleted the group that another had claimed", w.seed, a.id)
		}
		w.incarnation, w.holder, w.generation = w.incarnation+1, nil, 0
	case token != oldToken: // claimed
		w.holder, a.incarnation = a, w.incarnation
	case !maps.Equal(before[0], after[0]) && w.holder != a:
		w.t.Errorf("seed %d: actor %d changed the offsets that another had claimed", w.seed, a.id)
	}
	clear(w.offsets)
	for field, value := range after[0] {
		if o, err := parseOffset(field, value); err == nil {
			w.offsets[o.Partition] = o
		}
	}
}
