package demo

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/peers"
)

func TestARepeatedRecordDoesNotMakeUpForALostOne(t *testing.T) {
	var l ledger
	l.noteRead(64) // before its acknowledgement
	l.noteRead(900)
	for _, number := range []int64{0, 63, 64} {
		l.noteAcknowledged(number, time.Duration(64-number))
	}
	l.noteRead(0)
	l.noteRead(0)
	if got, want := l.tally(), (Tally{Acknowledged: 3, Read: 2, Repeated: 1, LongestWait: 64}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	for _, want := range []string{"1 acknowledged records could not be read", "1 records were read more than once"} {
		if err := (ClusterResult{Tally: l.tally()}).problem(); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
		l.noteRead(63)
	}
}

func TestEveryOtherVictimIsThePrimary(t *testing.T) {
	status := peers.Status{Primary: 2, Members: make([]peers.MemberStatus, 3)}
	var victims []int
	for kills := range 6 {
		victims = append(victims, chooseVictim(status, kills))
	}
	if want := []int{2, 0, 2, 1, 2, 0}; !slices.Equal(victims, want) {
		t.Errorf("got %v, want %v", victims, want)
	}
}

func TestTheClusterViewShowsRolesAndRecords(t *testing.T) {
	m := &Machines{kafka: []string{"k:1", "k:2", "k:3"}, http: []string{"h:1", "h:2", "h:3"}}
	v := newClusterView(m, ClusterOptions{Terminal: &Terminal{}})
	v.noteKill(0, peers.RolePrimary)
	status := peers.Status{Problem: "an election is under way", Members: []peers.MemberStatus{
		{Role: peers.RolePrimary}, {Role: peers.RoleWaiting}, {Role: peers.RoleFollower},
	}}
	screen := strings.Join(strings.Fields(strings.Join(v.lines(status, Tally{Acknowledged: 912, Read: 900}, 24), " ")), " ")
	for _, want := range []string{
		"0 killed k:1 http://h:1/ 1 waiting k:2 http://h:2/ 2 follower k:3", "writes wait: an election is under way",
		"acknowledged 912", "read 900 not yet read 12, read twice 0", "killed machine 0 (primary)",
	} {
		if !strings.Contains(screen, want) {
			t.Errorf("%q is not in %s", want, screen)
		}
	}
}
