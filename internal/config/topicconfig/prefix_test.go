package topicconfig

import (
	"strings"
	"testing"
)

func TestAColumnPrefixIsChecked(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	for _, c := range []struct {
		prefix, cluster, want string
	}{
		{"_kafka_", "", ""},
		{"", "", ""},
		{"k_", "timestamp", ""},
		{"k_", "k_timestamp", "key or a typed column"},
		{"_", "", "_partition"},
		{"Kafka", "", "lower-case"},
		{"a.b", "", "lower-case"},
		{"1", "", "begin with a digit"},
	} {
		_, err := s.Create("t", typed(valueFormat, "json", ColumnPrefixName, c.prefix, clusterBy, c.cluster))
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestTheServersPrefixAppliesOnlyToNewTables(t *testing.T) {
	without := schema(t, Options{RemoteStorage: true})
	with := schema(t, Options{RemoteStorage: true, Defaults: map[string]string{ColumnPrefixName: "k_"}})
	tiered := map[string]string{remoteStorageEnable: "true"}
	for name, c := range map[string]struct {
		creates, alters *Schema
		first           map[string]string
		want            string
	}{
		"an existing table":         {without, with, tiered, ""},
		"a topic that gets a table": {without, with, nil, "k_"},
		"a default that is removed": {with, without, tiered, "k_"},
	} {
		own, err := c.creates.Create("t", c.first)
		if err == nil {
			own, err = c.alters.Alter("t", own, tiered)
		}

		effective := c.alters.Effective("t", own)
		prefix, chosen := effective.ColumnPrefix()
		if err != nil || prefix != c.want || chosen != (c.want != "") {
			t.Errorf("%s: prefix %q, chosen %v, %v; want %q", name, prefix, chosen, err, c.want)
		}
	}
}

func TestAChosenPrefixCannotBeOmitted(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	old := map[string]string{ColumnPrefixName: "k_"}

	if _, err := s.Alter("t", old, nil); err == nil || !strings.Contains(err.Error(), "set it to an empty value") {
		t.Errorf("omit the prefix: %v", err)
	}
	if _, err := s.Alter("t", old, map[string]string{ColumnPrefixName: ""}); err != nil {
		t.Errorf("set an empty prefix: %v", err)
	}
}
