package election

// HandsOver is the Report.Fault of a primary that makes way for a member from which more members can copy.
const HandsOver = "it hands over to a member with a more compatible Redis"

// CannotCopyFrom lists the members that respond and whose Redis could not load a full copy from a member's. They can
// follow it only until they crash or fall too far behind.
func (v View) CannotCopyFrom(id int) []int {
	if v.Reports[id] == nil {
		return nil
	}
	return v.members(func(_ int, r *Report) bool { return !r.Redis.CopiesFrom(v.Reports[id].Redis) })
}

// compareAsSources orders members by how many can copy from them.
func (v View) compareAsSources(a, b int) int {
	return len(v.CannotCopyFrom(b)) - len(v.CannotCopyFrom(a))
}

// HasBetterSource reports whether the primary should hand over, because more members can copy from a healthy follower.
// A primary that is elected only because no other was safe thus does not stay.
func (v View) HasBetterSource(a Assessment) bool {
	primary := v.State.Primary()
	if primary == None || a.others(primary, isHealthy)+1 < a.majority() {
		return false
	}

	better := v.members(func(id int, _ *Report) bool { return a[id] == Healthy && v.compareAsSources(id, primary) > 0 })
	return len(better) > 0
}
