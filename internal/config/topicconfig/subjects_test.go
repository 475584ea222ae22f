package topicconfig

import (
	"slices"
	"testing"
)

func TestVersionsAreNumbersAndRanges(t *testing.T) {
	excluded := slices.DeleteFunc([]int32{1, 2, 3, 4, 5, 6, 7}, Subject{Versions: "1, 3-4,6-"}.Includes)
	if !slices.Equal(excluded, []int32{2, 5}) {
		t.Errorf("%v are excluded", excluded)
	}

	for _, bad := range []string{"latest", "0", "-1", "3-2", "1-2-3"} {
		if checkVersions(bad) == "" {
			t.Errorf("%q was accepted", bad)
		}
	}
}

func TestASubjectEndsOnlyExplicitly(t *testing.T) {
	s := schema(t, Options{})
	for _, name := range []string{KeySubject, ValueSubject} {
		_, omitted := s.Alter("t", map[string]string{name: "a"}, nil)
		_, emptied := s.Alter("t", map[string]string{name: "a"}, map[string]string{name: ""})
		if omitted == nil || emptied != nil {
			t.Errorf("omitting %s: %v; emptying it: %v", name, omitted, emptied)
		}
	}
}
