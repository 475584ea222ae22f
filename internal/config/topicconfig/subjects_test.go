package topicconfig

import (
	"slices"
	"strings"
	"testing"
)

func TestSettingsThatFormat5WouldIgnoreAreRefused(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	for _, own := range []map[string]string{
		{ValueSubject: "a"}, {KeySubject: "a", KeyVersions: "1"},
		{remoteStorageEnable: "true", valueUnwrap: FlattenedUnwrap},
		{remoteStorageEnable: "true", valueUnwrap: FlattenedUnwrap, deleteMarkers: "op"},
	} {
		s.SetFormat(5)
		if _, err := s.Create("t", own); err == nil || !strings.Contains(err.Error(), "korvet upgrade") {
			t.Errorf("%v in format 5: %v", own, err)
		}

		s.SetFormat(6)
		if _, err := s.Create("t", own); err != nil {
			t.Errorf("%v in format 6: %v", own, err)
		}
	}
}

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
