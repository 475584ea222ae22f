package config

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

func TestPatternsTakeYearsAndForever(t *testing.T) {
	c, _, err := Load(Sources{NoFile: true, Flags: []string{
		"--korvet.topics[0].name=*", "--korvet.topics[0].retention-time=1y", "--korvet.topics[0].retention-bytes=forever",
		"--korvet.topics[0].table-retention-time=forever",
	}})
	if err != nil {
		t.Fatal(err)
	}

	want := map[string]string{"retention.ms": "31536000000", "retention.bytes": "-1", "remote.storage.iceberg.retention.ms": "-1"}
	if got := c.Topics[0].Configs; !maps.Equal(got, want) {
		t.Errorf("topic settings %v, want %v", got, want)
	}
}

func TestADeclaredRetentionMustHaveAnEffect(t *testing.T) {
	_, _, err := Load(declaring("[0]=users|[0].config.cleanup.policy=compact|[0].config.retention.ms=1d"))
	if !strings.Contains(fmt.Sprint(err), "retention.ms would have no effect") {
		t.Errorf("got %v, want a refusal of the retention", err)
	}
}
