package group

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/streams"
)

// threadBeat returns a heartbeat of an application that reads t000, and has the changelog t001.
func threadBeat(id string, epoch int32, process string) HeartbeatRequest {
	req := plain(id, epoch)
	req.Streams = &StreamsRequest{}
	if epoch == joinEpoch {
		sub := streams.Subtopology{ID: "0", Sources: []string{"t000"}, Changelogs: []streams.InternalTopic{{Name: "t001"}}}
		req.Rebalance = time.Minute
		req.Streams = &StreamsRequest{
			Topology: &streams.Topology{Subtopologies: []streams.Subtopology{sub}},
			Process:  process, Endpoint: &Endpoint{Host: process}, Owned: &streams.Assignment{},
		}
	}
	return req
}

// streamsFixture runs members that follow their assignments at once. There are two tasks.
type streamsFixture struct {
	*consumerFixture
	epochs map[string]int32
	tasks  map[string]streams.Assignment
}

func newStreamsFixture(t *testing.T) *streamsFixture {
	r := &streamsFixture{newConsumerFixture(t), map[string]int32{}, map[string]streams.Assignment{}}
	r.img = &testImage{topics: topicsOf(2, 2)}
	r.set.Streams = StreamsSettings{Session: 45 * time.Second, Heartbeat: 5 * time.Second, MaxSize: 2}
	return r
}

func (r *streamsFixture) send(req HeartbeatRequest) HeartbeatResponse {
	var out Effects
	r.g.StreamsHeartbeat(r.now, r.img, req, 1, &out)
	r.apply(&out)
	return out.Heartbeats[0].HeartbeatResponse
}

// follow sends a heartbeat for each member, and returns the last response. After an error, a member joins again.
func (r *streamsFixture) follow(ids ...string) (resp HeartbeatResponse) {
	for _, id := range ids {
		req := threadBeat(id, r.epochs[id], id)
		req.Streams.Owned = new(r.tasks[id])
		resp = r.send(req)

		r.epochs[id] = resp.Epoch
		if resp.Err != nil {
			delete(r.tasks, id)
		} else if resp.Streams.Assigned != nil {
			r.tasks[id] = *resp.Streams.Assigned
		}
	}
	return resp
}

func (r *streamsFixture) wantTasks(id, want string) {
	r.t.Helper()
	if got := fmt.Sprint(r.tasks[id]); got != want {
		r.t.Fatalf("%s has the active and standby tasks %s, want %s", id, got, want)
	}
}

func TestATaskChangesItsRoleWithinOneResponse(t *testing.T) {
	r := newStreamsFixture(t)
	r.set.Streams.Standbys = 1
	r.follow("a", "b", "a")
	r.wantTasks("a", "{[{0 0}] [{0 1}]}")
	r.wantTasks("b", "{[] [{0 0}]}")

	r.follow("a", "b")
	r.want(Stable)
	wantErr(t, "a third member", r.follow("c").Err, ErrGroupFull)

	r.wait(40 * time.Second)
	r.follow("b")
	r.wait(10 * time.Second)
	r.follow("b")
	r.wantTasks("b", "{[{0 0} {0 1}] []}")
}

// A full Redis refuses saves, and must not stop a stable application.
func TestAStableStreamsGroupOutlastsItsCoordinatorWithoutASave(t *testing.T) {
	r := newStreamsFixture(t)
	r.set.Streams.Standbys = 1
	before := r.follow("a", "b", "a", "a", "b").Streams
	saves := r.saves

	r.restart()
	r.tick()
	after := r.follow("a", "b").Streams
	if r.saves != saves || after.Assigned != nil || after.EndpointsEpoch != before.EndpointsEpoch {
		t.Errorf("%d saves, and %+v after %+v", r.saves-saves, after, before)
	}
	wantErr(t, "a commit in the first epoch", r.g.CheckPartition(MemberRef{MemberID: "a", Generation: 2}, "t000", 0), nil)
}

func TestAStreamsGroupHealsWhicheverSavesRedisHasLost(t *testing.T) {
	for _, lost := range []string{"all", "the last", "a", "b", "the group record"} {
		t.Run(lost, func(t *testing.T) {
			r := newStreamsFixture(t)
			r.follow("a")
			old := r.st
			r.follow("b", "a", "a", "b")

			switch lost {
			case "all":
				r.st = Stored{}
			case "the last":
				r.st = old
			case "a":
				maps.Copy(r.st.Members, old.Members)
			case "b":
				delete(r.st.Members, "b")
			default:
				r.st.Group = old.Group
			}
			r.restart()

			for range 5 {
				r.follow("a", "b")
			}
			r.want(Stable)
			a, b := r.tasks["a"].Active, r.tasks["b"].Active
			if len(a) != 1 || len(b) != 1 || a[0] == b[0] {
				t.Errorf("a has %v, and b %v", a, b)
			}
		})
	}
}

func TestAThreadThatKeepsItsTasksIsRemoved(t *testing.T) {
	r := newStreamsFixture(t)
	r.follow("a", "b")
	for range 3 {
		r.send(threadBeat("a", 2, "a"))
		r.wait(25 * time.Second)
		r.follow("b")
	}
	r.wantTasks("b", "{[{0 0} {0 1}] []}")
}

func TestMembersReturnWhenTheInitialDelayEnds(t *testing.T) {
	r := newStreamsFixture(t)
	r.set.Streams.InitialDelay = 3 * time.Second
	first := r.follow("a", "b")
	r.wantTasks("a", "{[] []}")

	r.wait(first.Interval)
	if second := r.follow("a"); first.Interval != 3001*time.Millisecond || second.Interval != 5*time.Second {
		t.Errorf("intervals of %v and %v", first.Interval, second.Interval)
	}
	r.wantTasks("a", "{[{0 0}] []}")
}

func TestAShutdownSparesARestartedStaticMember(t *testing.T) {
	r := newStreamsFixture(t)
	failing := threadBeat("a", joinEpoch, "p").static("i")
	failing.Streams.Shutdown = true
	if got := r.send(failing).Streams.Statuses; len(got) != 1 || got[0].Code != streams.ShutdownApplication {
		t.Errorf("the failed instance gets %v", got)
	}

	r.send(threadBeat("a", staticLeaveEpoch, "p").static("i"))
	if got := r.send(threadBeat("b", joinEpoch, "p").static("i")).Streams.Statuses; len(got) > 0 {
		t.Errorf("the restarted instance gets %v", got)
	}
}

func TestOnlyAMemberThatIsKnownToRunStopsAnother(t *testing.T) {
	r := newStreamsFixture(t)
	r.send(threadBeat("old", joinEpoch, "p").static("i"))
	successor := threadBeat("new", joinEpoch, "p").static("i")
	newVersion := threadBeat("other", joinEpoch, "q")
	newVersion.Streams.Topology.Subtopologies[0].Changelogs = nil

	r.restart()
	wantErr(t, "a running successor", r.send(threadBeat("new", 2, "p").static("i")).Err, ErrUnknownMember)
	wantErr(t, "a leaving successor", r.send(threadBeat("new", staticLeaveEpoch, "p").static("i")).Err, ErrUnknownMember)
	wantErr(t, "a joining successor", r.send(successor).Err, ErrLoading)
	wantErr(t, "another topology", r.send(newVersion).Err, ErrLoading)

	r.send(threadBeat("old", 2, "p").static("i"))
	wantErr(t, "a duplicate instance", r.send(successor).Err, ErrUnreleasedInstance)
	wantErr(t, "another topology beside a member", r.send(newVersion).Err, ErrInvalidRequest)

	r.send(threadBeat("old", staticLeaveEpoch, "p").static("i"))
	wantErr(t, "another topology beside a stopped member", r.send(newVersion).Err, ErrLoading)
	r.wait(time.Minute)
	wantErr(t, "another topology after the session", r.send(newVersion).Err, nil)
}

func TestARefusedJoinLeavesAStreamsGroupItsType(t *testing.T) {
	r := newStreamsFixture(t)
	r.follow("a")
	r.send(threadBeat("a", leaveEpoch, "a"))

	var out Effects
	r.g.Join(r.now, JoinRequest{Session: time.Millisecond}, 1, &out)
	if out.Joins[0].Err == nil || r.g.Type() != Streams {
		t.Errorf("after %v, the group is %s", out.Joins[0].Err, r.g.Type())
	}
}
