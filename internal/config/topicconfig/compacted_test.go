package topicconfig

import (
	"maps"
	"testing"
)

func TestAPatternTiersCompactedTopics(t *testing.T) {
	s := schema(t, Options{
		RemoteStorage: true, Patterns: []Pattern{{Name: "*", Configs: map[string]string{remoteStorageEnable: "true"}}},
	})
	compact := map[string]string{cleanupPolicy: "compact"}
	own, err := s.Create("t", compact)
	if e := s.Effective("t", own); err != nil || !e.CompactsInTable() || !e.Segmented {
		t.Errorf("%+v, %v", e, err)
	}
}

func TestCompactedSegmentsLeaveRedisWithinTheMaximumLag(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	for _, c := range []struct {
		given map[string]string
		want  [3]int64 // local retention, copy lag and target lag
	}{
		{nil, [3]int64{0, 0, 300_000}},
		{map[string]string{localRetentionMs: "9000", remoteCopyLagMs: "8000"}, [3]int64{9000, 8000, 300_000}},
		{map[string]string{localRetentionMs: "9000", remoteCopyLagMs: "8000", maxCompactionLagMs: "5000"},
			[3]int64{5000, 5000, 5000}},
		{map[string]string{segmentMs: "9000", maxCompactionLagMs: "1"}, [3]int64{0, 0, 1000}},
	} {
		given := map[string]string{cleanupPolicy: "compact", remoteStorageEnable: "true"}
		maps.Copy(given, c.given)
		own, err := s.Create("t", given)
		e := s.Effective("t", own)
		if got := [3]int64{e.LocalRetentionMs, e.RemoteCopyLagMs, e.RemoteTargetLagMs}; err != nil || got != c.want {
			t.Errorf("%v: %v, want %v (%v)", c.given, got, c.want, err)
		}
	}
}
