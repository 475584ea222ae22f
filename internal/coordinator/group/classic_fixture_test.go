package group

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// fixture drives a group as the coordinator does: it ticks at deadlines, stores saves, and checks that each ticket gets
// one response.
type fixture struct {
	t     *testing.T
	set   Settings
	g     *Group
	now   time.Time
	last  Ticket
	ids   int
	open  map[Ticket]bool
	joins map[Ticket]JoinResponse
	syncs map[Ticket]SyncResponse
	st    Stored
	saves int
}

var epoch = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func newFixture(t *testing.T) *fixture {
	r := &fixture{
		t: t, now: epoch, open: map[Ticket]bool{}, joins: map[Ticket]JoinResponse{}, syncs: map[Ticket]SyncResponse{},
	}
	r.set = Settings{
		MinSession: 6 * time.Second, MaxSession: 30 * time.Minute, MaxSize: 100,
		NewID: func() string { r.ids++; return fmt.Sprint("id", r.ids) },
	}
	r.g = New("g", &r.set, r.now)
	return r
}

func (r *fixture) classic() *classicGroup { return r.g.m.(*classicGroup) }

func (r *fixture) ticket() Ticket {
	r.last++
	r.open[r.last] = true
	return r.last
}

func (r *fixture) closeTicket(to Ticket) {
	r.t.Helper()
	if !r.open[to] {
		r.t.Fatalf("ticket %d got two responses, or was never issued", to)
	}
	delete(r.open, to)
}

// apply stores the changes and then records the responses.
func (r *fixture) apply(out *Effects) {
	r.t.Helper()
	if c := out.Save; c != nil {
		r.saves++
		r.st = storeChanges(r.st, c)
	}
	for _, a := range out.Joins {
		r.closeTicket(a.To)
		r.joins[a.To] = a.JoinResponse
	}
	for _, a := range out.Syncs {
		r.closeTicket(a.To)
		r.syncs[a.To] = a.SyncResponse
	}
}

// storeChanges returns what is stored after a save.
func storeChanges(st Stored, c *Changes) Stored {
	members := maps.Clone(st.Members)
	if members == nil {
		members = map[string][]byte{}
	}
	for _, id := range c.Gone {
		delete(members, id)
	}
	maps.Copy(members, c.Members)
	if c.Group != nil {
		st.Group = c.Group
	}
	return Stored{Generation: c.Generation, Group: st.Group, Members: members}
}

// advance advances the clock, ticking at each deadline.
func (r *fixture) advance(d time.Duration) {
	r.t.Helper()
	end := r.now.Add(d)
	for {
		at := r.g.Deadline()
		if at.IsZero() || at.After(end) {
			r.now = end
			return
		}
		if at.After(r.now) {
			r.now = at
		}
		var out Effects
		r.g.Tick(r.now, nil, &out)
		r.apply(&out)
	}
}

// restart discards the group and restores it from the stored state.
func (r *fixture) restart() {
	r.t.Helper()
	g, err := Restore("g", &r.set, r.st, r.now)
	if err != nil {
		r.t.Fatal(err)
	}
	r.g = g
	r.open = map[Ticket]bool{}
}

func (r *fixture) join(req JoinRequest) Ticket {
	r.t.Helper()
	to := r.ticket()
	var out Effects
	r.g.Join(r.now, req, to, &out)
	r.apply(&out)
	return to
}

// joined returns the response to a JoinGroup, which must have completed.
func (r *fixture) joined(to Ticket) JoinResponse {
	r.t.Helper()
	if r.open[to] {
		r.t.Fatalf("JoinGroup %d waits", to)
	}
	return r.joins[to]
}

func (r *fixture) mustJoin(req JoinRequest) JoinResponse {
	r.t.Helper()
	a := r.joined(r.join(req))
	if a.Err != nil {
		r.t.Fatalf("JoinGroup: %v", a.Err)
	}
	return a
}

func (r *fixture) sync(req SyncRequest) Ticket {
	r.t.Helper()
	to := r.ticket()
	var out Effects
	r.g.Sync(r.now, req, to, &out)
	r.apply(&out)
	return to
}

func (r *fixture) synced(to Ticket) SyncResponse {
	r.t.Helper()
	if r.open[to] {
		r.t.Fatalf("SyncGroup %d waits", to)
	}
	return r.syncs[to]
}

func (r *fixture) heartbeat(id string, generation int32) error {
	return r.g.Heartbeat(r.now, MemberRef{MemberID: id, Generation: generation})
}

func (r *fixture) commit(id string, generation int32) error {
	return r.g.CheckCommit(r.now, MemberRef{MemberID: id, Generation: generation}, false)
}

func (r *fixture) leave(ms ...LeavingMember) []LeftMember {
	r.t.Helper()
	var out Effects
	left := r.g.Leave(r.now, ms, &out)
	r.apply(&out)
	return left
}

func (r *fixture) state() State { return r.g.Describe().State }

func (r *fixture) want(s State) {
	r.t.Helper()
	if got := r.state(); got != s {
		r.t.Fatalf("the group is %s, want %s", got, s)
	}
}

// joinRequest returns the JoinGroup of a consumer of topic t.
func joinRequest(member string) JoinRequest {
	return JoinRequest{
		MemberID: member, Client: Client{ID: "client", Host: "/127.0.0.1"}, Session: 10 * time.Second,
		Rebalance: 60 * time.Second, Type: "consumer",
		Protocols: []Protocol{{Name: "range", Metadata: subscription("t")}},
	}
}

func subscription(topics ...string) []byte {
	m := kmsg.NewConsumerMemberMetadata()
	m.Version, m.Topics = 1, topics
	return m.AppendTo(nil)
}

func syncRequest(id string, generation int32, assignments map[string]string) SyncRequest {
	req := SyncRequest{
		MemberRef: MemberRef{MemberID: id, Generation: generation}, HasProtocol: true, Type: "consumer",
		Protocol:    "range",
		Assignments: map[string][]byte{},
	}
	for m, a := range assignments {
		req.Assignments[m] = []byte(a)
	}
	return req
}

// stable brings n members into a stable group, each with "part <its id>" assigned, and returns their ids, the leader's
// first.
func (r *fixture) stable(n int) []string { return r.stableOf(make([]JoinRequest, n)...) }

// stableOf is stable for the given requests. A request without a type is replaced by joinRequest("").
func (r *fixture) stableOf(reqs ...JoinRequest) []string {
	r.t.Helper()
	r.set.InitialDelay = time.Second
	var tickets []Ticket
	for _, req := range reqs {
		if req.Type == "" {
			req = joinRequest("")
		}
		tickets = append(tickets, r.join(req))
	}
	for r.open[tickets[0]] {
		r.advance(r.g.Deadline().Sub(r.now))
	}
	var ids []string
	assignments := map[string]string{}
	for _, to := range tickets {
		a := r.joined(to)
		ids = append(ids, a.MemberID)
		assignments[a.MemberID] = "part " + a.MemberID
	}
	r.syncAll(ids, assignments)
	r.want(Stable)
	return ids
}

// syncAll syncs the members in the current generation. The leader, ids[0], syncs last.
func (r *fixture) syncAll(ids []string, assignments map[string]string) {
	r.t.Helper()
	gen := r.g.Describe().Epoch
	var tickets []Ticket
	for _, id := range slices.Backward(ids) {
		req := syncRequest(id, gen, assignments)
		if id != ids[0] {
			req.Assignments = nil
		}
		tickets = append(tickets, r.sync(req))
	}
	for i, to := range tickets {
		if a := r.synced(to); a.Err != nil {
			r.t.Fatalf("SyncGroup %d: %v", i, a.Err)
		}
	}
}

func wantErr(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}
