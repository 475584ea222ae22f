package upkeep

import "time"

// SpeedVariable is the environment variable that sets Dependencies.Speed. It lets a test of the whole program reach the
// merges and cleanups that begin only after minutes or an hour. It does not change the age at which a file is deleted.
const SpeedVariable = "KORVET_TEST_UPKEEP_SPEED"

// accelerate returns a clock that starts at the present time, and runs speed times as fast as now.
func accelerate(now func() time.Time, speed int) func() time.Time {
	if speed <= 1 {
		return now
	}

	start := now()
	return func() time.Time { return start.Add(now().Sub(start) * time.Duration(speed)) }
}
