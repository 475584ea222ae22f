package redisproc

import (
	"testing"
	"time"
)

// simulatedLog applies the policy once a simulated second to a server that stores records of 200 B.
type simulatedLog struct {
	rewriteFacts
	second  int64
	cpu     time.Duration
	keep    int64   // the bytes of data beyond which old records are dropped
	started []int64 // the seconds at which rewrites began
	spent   time.Duration
}

func newSimulatedLog() *simulatedLog {
	s := &simulatedLog{keep: 1 << 40}
	s.writing = true
	s.room = Room{Spare: 1 << 40, Most: 1 << 40}
	return s
}

func (s *simulatedLog) run(seconds int, recordsPerSecond int64) {
	for range seconds {
		work := time.Duration(recordsPerSecond) * 8 * argumentReplayTime
		s.second++
		s.cpu += work
		s.replay += work
		s.data = min(s.data+230*recordsPerSecond, s.keep)
		s.size = s.data // This keeps the rule for space out of the way.

		s.pace = s.pace.after(time.Unix(s.second, 0), s.cpu, s.savesEnoughTime())
		if s.decide() == shortenStart {
			s.pace = s.pace.afterRewrite(s.cost())
			s.started = append(s.started, s.second)
			s.spent += s.cost()
			s.replay = 0
		}
	}
}

func TestMembersRewriteInTurnInTheMinuteAfterABurst(t *testing.T) {
	const idle, burst = 3600, 80
	free := int64(idle + burst)
	for turn := range 3 {
		s := newSimulatedLog()
		s.turn = turn
		s.run(idle, 0)
		s.run(burst, 125_000)
		s.run(idle, 0)

		if len(s.started) != 1 || s.started[0] <= free {
			t.Fatalf("member %d rewrote at %v, want once after %d", turn, s.started, free)
		}
		free = s.started[0] + int64(2*s.cost().Seconds())
	}

	if free > idle+burst+60 {
		t.Errorf("the last member is done at %d", free)
	}
}

func TestSteadyTrafficKeepsReplayAndRewritesWithinBounds(t *testing.T) {
	const day = 24 * time.Hour
	for rate, longest := range map[int64]time.Duration{
		100: 7 * time.Second, 5000: 7 * time.Second, 30_000: 31 * time.Second, 125_000: 135 * time.Second,
	} {
		s := newSimulatedLog()
		s.keep = 230 * 10_000_000
		for range day / time.Second {
			s.run(1, rate)
			if s.replay > longest {
				t.Fatalf("%d records/s: a start at second %d replays for %v", rate, s.second, s.replay)
			}
		}

		if share := float64(s.spent) / float64(day); share > 0.051 {
			t.Errorf("%d records/s: rewrites take %.3f of a core", rate, share)
		}
	}
}

func TestARewriteForAShorterStartWaits(t *testing.T) {
	for name, change := range map[string]func(*simulatedLog){
		"for room that producers do not need": func(s *simulatedLog) { s.room.Spare = s.data - 1 },
		"for memory":                          func(s *simulatedLog) { s.overLimit = true },
		"for another member's":                func(s *simulatedLog) { s.peerRewriting = true },
		"for a primary":                       func(s *simulatedLog) { s.unlinked = true },
		"for an outgoing copy":                func(s *simulatedLog) { s.saving = true },
		"for more commands":                   func(s *simulatedLog) { s.replay = s.cost() - 1 },
	} {
		s := newSimulatedLog()
		s.run(80, 125_000)
		change(s)
		s.run(3600, 0)
		if len(s.started) > 0 {
			t.Errorf("%s: rewrote at %v", name, s.started)
		}
	}
}
