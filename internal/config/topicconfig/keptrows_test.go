package topicconfig

import (
	"maps"
	"strings"
	"testing"
)

// typed returns the settings of a topic with an auto table, and more as pairs of name and value.
func typed(more ...string) map[string]string {
	settings := map[string]string{remoteStorageEnable: "true", valueFormat: AutoFormat}
	for i := 0; i < len(more); i += 2 {
		settings[more[i]] = more[i+1]
	}
	return settings
}

func mustCreate(t *testing.T, s *Schema, given map[string]string) map[string]string {
	t.Helper()
	own, err := s.Create("t", given)
	if err != nil {
		t.Fatal(err)
	}
	return own
}

func mustAlter(t *testing.T, s *Schema, old, wanted map[string]string) map[string]string {
	t.Helper()
	own, err := s.Alter("t", old, wanted)
	if err != nil {
		t.Fatal(err)
	}
	return own
}

func requireRowLimits(t *testing.T, s *Schema, own map[string]string, wantMs, wantBytes int64) {
	t.Helper()
	e := s.Effective("t", own)
	if ms, bytes := e.rowLimits(); ms != wantMs || bytes != wantBytes {
		t.Errorf("rows are kept for %d ms and %d bytes, want %d and %d: %v", ms, bytes, wantMs, wantBytes, own)
	}
}

const weekMs = 7 * 24 * 60 * 60 * 1000

func TestANewTypedTableKeepsItsRowsUnlessARetentionWasChosen(t *testing.T) {
	everyTopic := func(configs map[string]string) []Pattern { return []Pattern{{Name: "*", Configs: configs}} }
	for name, c := range map[string]struct {
		patterns  []Pattern
		dynamic   map[string]string
		given     map[string]string
		ms, bytes int64
	}{
		"typed":            {given: typed(), ms: -1, bytes: -1},
		"by a pattern":     {patterns: everyTopic(typed()), ms: -1, bytes: -1},
		"no limit of size": {given: typed(retentionBytes, "-1"), ms: -1, bytes: -1},
		"only tiered":      {given: map[string]string{remoteStorageEnable: "true"}, ms: weekMs, bytes: -1},
		"own time":         {given: typed(retentionMs, "604800000"), ms: weekMs, bytes: -1},
		"own size":         {given: typed(retentionBytes, "5"), ms: weekMs, bytes: 5},
		"like the log":     {given: typed(TableRetention, likeLog), ms: weekMs, bytes: -1},
		"pattern's time":   {patterns: everyTopic(typed(retentionMs, "5000")), ms: 5000, bytes: -1},
		"dynamic default":  {dynamic: map[string]string{retentionMs: "5000"}, given: typed(), ms: 5000, bytes: -1},
	} {
		t.Run(name, func(t *testing.T) {
			s := schema(t, Options{RemoteStorage: true, Patterns: c.patterns})
			s.SetDynamic(Dynamic{Cluster: c.dynamic})
			requireRowLimits(t, s, mustCreate(t, s, c.given), c.ms, c.bytes)
		})
	}
}

func TestOnlyATableThatIsNewKeepsItsRows(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	requireRowLimits(t, s, mustAlter(t, s, mustCreate(t, s, nil), typed()), -1, -1)
	requireRowLimits(t, s, mustAlter(t, s, typed(), typed(segmentMs, "5000")), weekMs, -1)
}

func TestARetentionThatIsSetLaterOnTheTopicAppliesToItsTable(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	own := mustCreate(t, s, typed())
	s.SetDynamic(Dynamic{Cluster: map[string]string{retentionMs: "9000"}})

	for _, step := range []struct {
		wanted    map[string]string
		ms, bytes int64
	}{
		{typed(segmentMs, "5000"), -1, -1},
		{typed(retentionMs, "1000000000"), 1_000_000_000, -1},
		{typed(retentionMs, "2000000000"), 2_000_000_000, -1},
		{typed(retentionBytes, "5"), 9000, 5},
		{typed(), -1, -1},
		{typed(cleanupPolicy, "compact"), -1, -1},
	} {
		own = mustAlter(t, s, own, step.wanted)
		requireRowLimits(t, s, own, step.ms, step.bytes)
		if chosen := s.Chosen("t", own); !maps.Equal(chosen, step.wanted) {
			t.Errorf("a tool that has set %v sees %v", step.wanted, chosen)
		}
	}
}

func TestATableRetentionThatWasChosenStaysWhenTheTopicGetsARetention(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	own := mustAlter(t, s, mustCreate(t, s, typed()), typed(TableRetention, "-1", retentionMs, "5000"))
	own = mustAlter(t, s, own, typed(TableRetention, "-1", retentionMs, "6000"))
	requireRowLimits(t, s, own, -1, -1)
}

func TestOnlyAnotherRetentionTimeDeletesHistoryWithoutNamingIt(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	old := mustCreate(t, s, typed())
	for _, c := range []struct {
		wanted  map[string]string
		refused bool
	}{
		{typed(retentionMs, "5000"), false},
		{typed(retentionMs, "604800000", TableRetention, likeLog), false},
		{typed(segmentMs, "5000", retentionBytes, "-1"), false},
		{typed(retentionMs, "604800000"), true},
		{typed(retentionBytes, "5"), true},
		{typed(cleanupPolicy, "compact"), true},
	} {
		err := s.CheckHistoryKept("t", old, mustAlter(t, s, old, c.wanted))
		if (err != nil) != c.refused || (err != nil && !strings.Contains(err.Error(), TableRetention+"=-2")) {
			t.Errorf("%v: %v", c.wanted, err)
		}
	}
}

func TestNoChangeOfADefaultDeletesTheRecordsOfAProtectedTopic(t *testing.T) {
	protected := map[string]string{DeletionProtection: "true"}
	s := schema(t, Options{RemoteStorage: true})
	ofEarlierRelease, _ := s.Repin("t", protected)

	for _, own := range []map[string]string{mustCreate(t, s, protected), ofEarlierRelease} {
		s.SetDynamic(Dynamic{Cluster: map[string]string{retentionMs: "700000000"}})
		own, _ = s.Repin("t", own)

		s.SetDynamic(Dynamic{Cluster: map[string]string{retentionMs: "1", retentionBytes: "1", cleanupPolicy: "compact"}})
		if _, changed := s.Repin("t", own); changed {
			t.Error("a lowered default changes the pins")
		}
		own = mustAlter(t, s, own, protected)
		requireRowLimits(t, s, own, 700_000_000, -1)
		if e := s.Effective("t", own); e.Compact || !maps.Equal(s.Chosen("t", own), protected) {
			t.Errorf("the topic is compacted, or shows its pins: %v", own)
		}

		own = mustAlter(t, s, own, map[string]string{DeletionProtection: "false"})
		if e := s.Effective("t", own); e.RetentionMs != 1 {
			t.Errorf("without the protection, the retention is %d", e.RetentionMs)
		}
	}
}
