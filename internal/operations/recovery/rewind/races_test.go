package rewind

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
)

// advance moves the bubble's clock, which takes no real time, and lets the watcher do what has become due.
func advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// failOver changes the server for metadata, and lets the watcher begin an attempt unless one is running.
func (r *rig) failOver(server string) {
	r.Helper()
	synctest.Wait() // A watcher that noticed the change in its own poll would skip its next pause.
	r.change(func() { r.servers.Metadata = server })
	r.expect("right after the failover", true, true)
	synctest.Wait()
}

func TestAnAttemptOnTheFormerServerDoesNotReleaseItsSuccessor(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.change(func() { r.takes = 5 * patience })
		r.failOver("b")
		r.change(func() { r.storeDown = true })
		r.failOver("c")

		advance(4 * patience)
		r.expect("while the former server's attempt runs", true, true)
		advance(2*patience - time.Nanosecond)
		r.expect("at the end of the successor's own wait", true, true)
		advance(time.Nanosecond)
		r.expect("after that wait", false, false)
		if r.Compared() || r.Unchecked() == nil {
			r.Error("the successor counts as compared")
		}
	})
}

func TestEverythingStaysHeldBetweenTheFirstTwoAttempts(t *testing.T) {
	for name, storeDown := range map[string]bool{"the store stays up": false, "the store goes down": true} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(r *rig) {
				r.change(func() { r.takes = 2 * patience })
				r.change(func() { r.unsettled = "tiered" })
				r.failOver("b")
				advance(2 * patience)
				r.expect("after the first attempt", true, true)

				r.change(func() { r.storeDown = storeDown })
				advance(retryPause + 2*patience)
				r.expect("after the second attempt", false, true)
				if err := r.Unchecked(); (err != nil) != storeDown {
					r.Errorf("the backup gets %v", err)
				}
			})
		})
	}
}

func TestAnUnsettledTopicStaysHeldAcrossAFailoverWithoutTheStore(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.change(func() { r.unsettled = "tiered" })
		r.failOver("b")
		r.change(func() { r.storeDown = true })
		r.failOver("c")

		advance(2 * patience)
		r.expect("after the wait", false, true)
	})
}

func TestARecheckHoldsNothingBackUntilTheServerChanges(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.change(func() { r.takes = 5 * patience })
		r.Recheck()
		synctest.Wait()
		if runs := locked(r, &r.runs)(); runs != 2 {
			r.Errorf("%d comparisons, want 2", runs)
		}
		r.expect("during the recheck", false, false)

		r.failOver("b")
		advance(2 * patience)
		r.expect("while the recheck may write to the new server", true, true)
	})
}

func TestTheWorkerGetsNoTopicsFromAServerThatWasNotCompared(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.change(func() { r.takes = patience })
		r.d.ConfirmedTopics = func() []*metadata.Topic {
			r.change(func() { r.servers.Metadata = "b" })
			return r.d.Topics()
		}

		if topics := r.All(); len(topics) != 2 || !r.Compared() {
			r.Errorf("the worker got %d topics; compared: %v", len(topics), r.Compared())
		}
	})
}
