package peers

import (
	"fmt"
	"strings"
)

// versionWarning names the members that could not load a full copy from another, or returns "". Of several such sources,
// it names the one from which the fewest can copy.
func (v *view) versionWarning() string {
	situation := v.forElection()
	var source int
	var unable []int
	for id := range v.reports {
		if list := situation.CannotCopyFrom(id); len(list) > len(unable) {
			source = id
			unable = list
		}
	}
	if len(unable) == 0 {
		return ""
	}

	describe := func(id int) string { return fmt.Sprintf("%s (%v)", v.addresses[id], v.reports[id].Redis) }
	var names []string
	for _, id := range unable {
		names = append(names, describe(id))
	}
	return fmt.Sprintf("%s cannot load a full copy from %s, so a crash or a power failure can stop the cluster: "+
		"install %v on every member, and restart them one at a time",
		strings.Join(names, " and "), describe(source), v.reports[source].Redis)
}

// refusal explains why a member is election.Incompatible.
func (r *report) refusal() string {
	return fmt.Sprintf("it needs a full copy, and its %v cannot load one from the primary's %[2]v, so it keeps its data: "+
		"install %[2]v on that machine and restart korvet there", r.Redis, r.RefusedCopy)
}
