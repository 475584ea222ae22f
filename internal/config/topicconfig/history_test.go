package topicconfig

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

// tieredWith returns the overrides of a tiered topic from pairs of name and value.
func tieredWith(pairs ...string) map[string]string {
	own := map[string]string{remoteStorageEnable: "true"}
	for i := 0; i < len(pairs); i += 2 {
		own[pairs[i]] = pairs[i+1]
	}
	return own
}

func TestTableRetentionIsCheckedInEitherOrder(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	for _, c := range []struct {
		table   string
		other   []string
		refusal string
	}{
		{"-1", []string{retentionMs, "-1"}, ""},
		{"-2", []string{cleanupPolicy, "compact"}, ""},
		{"900000000", []string{retentionMs, "900000000"}, ""},
		{"900000000", []string{retentionMs, "-1", retentionBytes, "5000"}, ""},
		{"900000000", []string{retentionMs, "900000001"}, "must not be less than retention.ms"},
		{"900000000", []string{retentionMs, "-1"}, "must be -1"},
		{"-1", []string{cleanupPolicy, "compact"}, "one row per live key"},
		{"-1", []string{cleanupPolicy, "delete,compact"}, "one row per live key"},
	} {
		both := tieredWith(append(c.other, TableRetention, c.table)...)
		_, created := s.Create("t", both)
		_, tableLast := s.Alter("t", tieredWith(c.other...), both)
		_, tableFirst := s.Alter("t", tieredWith(TableRetention, c.table), both)
		for _, err := range []error{created, tableLast, tableFirst} {
			if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
				t.Errorf("%s with %v: %v, want %q", c.table, c.other, err, c.refusal)
			}
		}
	}
}

func TestTableRetentionNeedsATableAndFormat5(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	forever := tieredWith(TableRetention, "-1")
	for refusal, given := range map[string]map[string]string{
		"needs remote.storage.enable=true": {TableRetention: "-1"},
		"needs its own retention.ms":       tieredWith(TableRetention, "-1", MirrorEnable, "true"),
		"must be at least -2":              tieredWith(TableRetention, "-3"),
	} {
		if _, err := s.Create("t", given); err == nil || !strings.Contains(err.Error(), refusal) {
			t.Errorf("%v: %v, want %q", given, err, refusal)
		}
	}
	off := map[string]string{TableRetention: "-1", remoteDeleteOnDisable: "true"}
	if own, err := s.Alter("t", forever, off); err != nil || s.Effective("t", own).KeepsHistory {
		t.Errorf("turning the tier off gives %v, %v", own, err)
	}
}

func TestNoDefaultTakesHistoryAway(t *testing.T) {
	own, err := schema(t, Options{RemoteStorage: true}).Create("t", tieredWith(TableRetention, "900000000"))
	if err != nil {
		t.Fatal(err)
	}
	other := schema(t, Options{RemoteStorage: true})
	other.SetDynamic(Dynamic{Cluster: map[string]string{cleanupPolicy: "compact"}})
	if e := other.Effective("t", own); !e.KeepsHistory || e.TableRetentionMs != 900_000_000 || e.Compact || !e.Delete {
		t.Errorf("with other defaults: %+v", e)
	}
	changed := maps.Clone(own)
	changed[segmentBytes] = "2000000"
	if _, err := other.Alter("t", own, changed); err != nil {
		t.Errorf("another setting cannot be changed: %v", err)
	}
	if _, err := other.Create("u", tieredWith(TableRetention, "-1")); err == nil {
		t.Error("a topic that is compacted by default got history")
	}
}

func TestOmittingTheTableRetentionDeletesNoHistory(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	forever := tieredWith(TableRetention, "-1")
	ended := tieredWith(TableRetention, "-2")

	_, err := s.Alter("t", forever, tieredWith(retentionMs, "5000"))
	if err == nil || !strings.Contains(err.Error(), "keep it at -1, or set it to -2") {
		t.Errorf("omitting the setting: %v", err)
	}

	for name, c := range map[string]struct{ old, wanted map[string]string }{
		"setting it to -2":            {forever, ended},
		"removing it afterwards":      {ended, tieredWith()},
		"deleting the table":          {forever, map[string]string{remoteDeleteOnDisable: "true"}},
		"removing it without a table": {map[string]string{TableRetention: "-1"}, tieredWith()},
	} {
		if _, err := s.Alter("t", c.old, c.wanted); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestDroppingValuesIsRefusedWhereItWouldHaveNoEffect(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	valid := map[string]string{
		remoteStorageEnable: "true", TableRetention: "-1", valueFormat: "schema", HistoryValues: DropValues,
	}
	for _, c := range []struct {
		name, value, want string
	}{
		{valueFormat, "json", ""},
		{valueFormat, "raw", "needs typed columns"},
		{valueUnwrap, "debezium", "before and source"},
		{ValueSubject, "orders", "later versions"},
		{TableRetention, likeLog, "outlives its log"},
		{cleanupPolicy, "compact", "compact"},
	} {
		wanted := maps.Clone(valid)
		wanted[c.name] = c.value

		_, err := s.Create("t", wanted)
		effective := s.Effective("t", wanted)
		accepted := c.want == ""
		if (err == nil) != accepted || effective.DropsValues() != accepted || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v", c, err)
		}

		_, err = s.Alter("t", valid, wanted)
		if endsHistory := c.name == TableRetention; (err == nil) != (accepted || endsHistory) {
			t.Errorf("as a change, %+v: %v", c, err)
		}
	}
}

func TestAProtectedTopicCannotBeginToDropValues(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	keeps := map[string]string{
		remoteStorageEnable: "true", TableRetention: "-1", valueFormat: "json", DeletionProtection: "true",
	}
	drops := maps.Clone(keeps)
	for _, spelling := range []string{" DROP", DropValues} {
		drops[HistoryValues] = spelling
		if _, err := s.Alter("t", keeps, drops); err == nil {
			t.Errorf("%q is accepted", spelling)
		}
	}

	if _, err := s.Alter("t", drops, drops); err != nil {
		t.Errorf("a topic that already drops values: %v", err)
	}
}

func TestAPatternsTableRetentionIsStoredWithTopicsThatCanHaveIt(t *testing.T) {
	const year = "31536000000"
	s := schema(t, Options{RemoteStorage: true, Patterns: []Pattern{{Name: "*", Configs: tieredWith(TableRetention, year)}}})
	for want, cases := range map[string][]map[string]string{
		year: {{}, {retentionMs: year}},
		"-1": {{TableRetention: "-1"}},
		"": {
			{cleanupPolicy: "compact"}, {retentionMs: "-1"}, {retentionMs: year + "0"}, {remoteStorageEnable: "false"},
			{MirrorEnable: "true"},
		},
	} {
		for _, given := range cases {
			own, err := s.Create("t", given)
			if err != nil || own[TableRetention] != want {
				t.Errorf("%v: got %v (%v), want %q", given, own, err, want)
			}
		}
	}

	// A tool that replaces all settings does not know of this one, and another process may lack the pattern.
	created, _ := s.Create("t", nil)
	other := schema(t, Options{RemoteStorage: true})
	altered, err := other.Alter("t", created, map[string]string{retentionMs: "3600000"})
	if e := other.Effective("t", altered); err != nil || !e.KeepsHistory || fmt.Sprint(e.TableRetentionMs) != year {
		t.Errorf("after a change: %v (%v)", altered, err)
	}

	setting, _ := s.Setting(TableRetention)
	older, err := s.Alter("older", tieredWith(), tieredWith(retentionMs, "3600000"))
	if shown := s.Shown("older", older, setting)[0].Value; err != nil || s.Effective("older", older).KeepsHistory || shown != likeLog {
		t.Errorf("an existing topic has %v, and shows %s (%v)", older, shown, err)
	}

	for _, old := range []map[string]string{{remoteStorageEnable: "false"}, tieredWith(MirrorEnable, "true")} {
		own, err := s.Alter("t", old, tieredWith())
		if err != nil || own[TableRetention] != year {
			t.Errorf("%v has become %v (%v)", old, own, err)
		}
	}
}
