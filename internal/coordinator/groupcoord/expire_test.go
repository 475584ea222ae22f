package groupcoord

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/metadata"
)

// expire runs an expiry pass and waits until its removals are stored.
func expire(w *fixture) {
	w.current().Expire(w.t.Context())
	w.current().wg.Wait()
}

func TestOffsetsOfSimpleConsumersExpireFromTheirCommit(t *testing.T) {
	w := newFixture(t, 1)
	c := w.current()
	must(t, commit(c, "g", nonMember, offset(0, 1), offset(1, 1)))
	w.clock.forward(40 * time.Minute)
	must(t, commit(c, "g", nonMember, offset(1, 2))) // kept alive
	w.clock.forward(30 * time.Minute)
	expire(w)
	if got, _ := committed(c, "g", 0); got != -1 {
		t.Errorf("partition 0: %d after its retention", got)
	}
	if got, _ := committed(c, "g", 1); got != 2 {
		t.Errorf("partition 1: %d, want 2", got)
	}
	w.clock.forward(31 * time.Minute)
	expire(w)
	if _, err := c.Describe(context.Background(), "g"); !errors.Is(err, group.ErrNotFound) {
		t.Errorf("the group without offsets and members: %v", err)
	}
	if len(w.store.groups) != 0 {
		t.Error("it is still stored")
	}
}

func TestMemberOffsetsExpireAfterGroupBecomesEmpty(t *testing.T) {
	w := newFixture(t, 1)
	c := w.current()
	m := stableMember(t, c, "g") // subscribed to no topic
	must(t, commit(c, "g", m, offset(0, 1)))
	for range 12 { // heartbeats keep the member in the group
		w.clock.forward(9 * time.Second)
		must(t, heartbeat(c, "g", m))
	}
	c.Leave("g", []group.LeavingMember{{MemberID: m.MemberID}}, func([]group.LeftMember, error) {})
	c.wg.Wait()
	w.clock.forward(59 * time.Minute)
	expire(w)
	if got, _ := committed(c, "g", 0); got != 1 {
		t.Errorf("offset %d within the retention of the empty group", got)
	}
	w.clock.forward(2 * time.Minute)
	expire(w)
	if got, _ := committed(c, "g", 0); got != -1 {
		t.Errorf("offset %d after the retention", got)
	}
}

func TestRetentionOfEmptyGroupSurvivesRestart(t *testing.T) {
	w := newFixture(t, 1)
	m := stableMember(t, w.current(), "g")
	must(t, commit(w.current(), "g", m, offset(0, 1)))
	w.current().Leave("g", []group.LeavingMember{{MemberID: m.MemberID}}, func([]group.LeftMember, error) {})
	w.current().wg.Wait()
	w.clock.forward(59 * time.Minute)
	w.all[0].Close(context.Background())
	w.all[0] = w.start(0)
	w.all[0].catchUp(context.Background())
	w.clock.forward(2 * time.Minute)
	expire(w)
	if got, _ := committed(w.current(), "g", 0); got != -1 {
		t.Errorf("%d after the retention", got)
	}
}

func TestOffsetExpiresByItsOwnRetention(t *testing.T) {
	w := newFixture(t, 1)
	o := offset(0, 1)
	o.ExpireMs = w.clock.Now().Add(time.Second).UnixMilli()
	must(t, commit(w.current(), "g", nonMember, o))
	expire(w)
	if got, _ := committed(w.current(), "g", 0); got != 1 {
		t.Errorf("offset %d before its expiry", got)
	}
	w.clock.forward(time.Second)
	expire(w)
	if got, _ := committed(w.current(), "g", 0); got != -1 {
		t.Errorf("offset %d after its expiry", got)
	}
}

func TestOffsetsOfDeletedTopicsExpire(t *testing.T) {
	w := newFixture(t, 1)
	must(t, commit(w.current(), "g", nonMember, offset(0, 1)))
	w.setTopics(&metadata.Topic{Name: "t", ID: uuid.MustParse("01900000-0000-7000-8000-000000000002"), Partitions: 8})
	expire(w)
	if got, _ := committed(w.current(), "g", 0); got != -1 {
		t.Errorf("offset %d of an earlier incarnation of the topic", got)
	}
}

func TestARecentCommitWaitsForItsTopic(t *testing.T) {
	w := newFixture(t, 1)
	must(t, commit(w.current(), "g", nonMember, offset(0, 1)))
	w.setTopics()
	expire(w)
	if got, err := committed(w.current(), "g", 0); got != 1 {
		t.Errorf("got %d, %v, want 1", got, err)
	}

	w.clock.forward(restoreGrace)
	expire(w)
	if got, _ := committed(w.current(), "g", 0); got != -1 {
		t.Errorf("offset %d of a deleted topic", got)
	}
}

func TestOffsetsDoNotExpireByOutdatedTopics(t *testing.T) {
	w := newFixture(t, 1)
	must(t, commit(w.current(), "g", nonMember, offset(0, 1)))
	w.clock.forward(restoreGrace)
	w.setTopics()
	w.refreshErr = metadata.ErrUnavailable
	expire(w)
	if got, err := committed(w.current(), "g", 0); got != 1 {
		t.Errorf("got %d, %v, want 1", got, err)
	}
}

func TestExpiryKeepsACommitThatIsBeingStored(t *testing.T) {
	w := newFixture(t, 1)
	c := w.current()
	must(t, commit(c, "g", nonMember, offset(0, 1)))
	w.clock.forward(2 * time.Hour)
	slow := &slowStore{
		Store: w.store, name: "g", call: "commit", waiting: make(chan struct{}, 2), release: make(chan struct{}),
	}
	c.Store = slow
	go func() {
		<-slow.waiting
		c.Expire(t.Context())
		close(slow.release)
	}()
	must(t, commit(c, "g", nonMember, offset(0, 2)))
	if got, err := committed(c, "g", 0); got != 2 {
		t.Errorf("got %d, %v, want 2", got, err)
	}
}

func TestGroupsAreListedOnceAllAreLoaded(t *testing.T) {
	w := newFixture(t, 1)
	for _, name := range []string{"b", "a", "c"} {
		must(t, commit(w.current(), name, nonMember, offset(0, 1)))
	}
	w.all[0].Close(context.Background())
	w.all[0] = w.start(0)
	if _, err := w.current().List(context.Background()); !errors.Is(err, group.ErrLoading) {
		t.Errorf("before: %v", err)
	}
	w.current().catchUp(context.Background())
	list, err := w.current().List(context.Background())
	if err != nil || len(list) != 3 || list[0].ID != "a" || list[2].ID != "c" {
		t.Errorf("%+v, %v", list, err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
