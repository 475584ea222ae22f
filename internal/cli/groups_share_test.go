package cli

import "testing"

func TestShareGroupsAreCreatedConsumedAndReset(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	w := newGroupsWorld(t)
	w.commit("billing", 1)
	w.transcript("groups/share")
}
