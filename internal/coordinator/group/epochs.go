package group

import "time"

// epochs tracks whether a group's targets are current. The group epoch rises with every change that may alter them, such
// as a member that joins. The assignor then computes a target for each member.
type epochs struct {
	epoch           int32
	assignmentEpoch int32     // the group epoch that the targets were computed for
	assignedAt      time.Time // when they were computed; zero if they were restored
}

// firstEpoch is that of a member that must wait for its group's first assignment.
const firstEpoch = 1

// bumpEpoch raises the group epoch. The first assignment has epoch 2, as in Kafka.
func (e *epochs) bumpEpoch() { e.epoch = max(e.epoch, firstEpoch) + 1 }

func (e *epochs) targetsOutdated() bool { return e.epoch > e.assignmentEpoch }

func (e *epochs) targetsComputed(now time.Time) {
	e.assignmentEpoch = e.epoch
	e.assignedAt = now
}

// untilTargets returns how long it is until new targets may be computed. The interval between two computations lets a
// burst of joins share a few.
func (e *epochs) untilTargets(now time.Time, interval time.Duration) time.Duration {
	if e.assignedAt.IsZero() {
		return 0
	}
	return e.assignedAt.Add(interval).Sub(now)
}

// heartbeatInterval shortens the usual interval while new targets are pending, so that members fetch them at once.
func (e *epochs) heartbeatInterval(usual, untilTargets time.Duration) time.Duration {
	if !e.targetsOutdated() {
		return usual
	}
	return min(usual, untilTargets.Round(time.Millisecond)+time.Millisecond)
}
