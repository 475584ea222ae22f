package config

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

func TestTopicsAreDeclaredAlikeInEverySource(t *testing.T) {
	file := filepath.Join(t.TempDir(), "korvet.yml")
	err := os.WriteFile(file, []byte(`
korvet.declared-topics:
  - orders:6:json
  - logs
  - name: Shop.users
    partitions: 2
    config: {cleanup.policy: [compact, delete], retention.ms: 2d}
`), 0o600)
	if err != nil {
		t.Fatal(err)
	}

	table, _ := topicconfig.TableSettings("json")
	want := []DeclaredTopic{
		{"orders", 6, table},
		{"logs", 0, map[string]string{}},
		{"Shop.users", 2, map[string]string{"cleanup.policy": "compact,delete", "retention.ms": "172800000"}},
	}
	for name, sources := range map[string]Sources{
		"file": {File: file},
		"environment": {NoFile: true, Env: []string{
			"KORVET_DECLARED_TOPICS=orders : 6 : JSON,\r\n", "KORVET_DECLARED_TOPICS_2_NAME=logs",
			"KORVET_DECLARED_TOPICS_10=Shop.users:2", "KORVET_DECLARED_TOPICS_10_CONFIG_RETENTION_MS=2d",
			"KORVET_DECLARED_TOPICS_10_CONFIG_CLEANUP_POLICY=compact,delete",
		}},
		"a flag over the environment": {
			File: file, Env: []string{"KORVET_DECLARED_TOPICS_0_TABLE=raw"}, Flags: []string{"--korvet.declared-topics[0].table=json"},
		},
	} {
		sources.Warn = func(message string) { t.Errorf("%s: %s", name, message) }
		c, _, err := Load(sources)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if !reflect.DeepEqual(c.Declared.Topics, want) {
			t.Errorf("%s: got %v, want %v", name, c.Declared.Topics, want)
		}
	}
}

// declaring returns sources with flags that continue --korvet.declared-topics, and are separated by |.
func declaring(flags string) Sources {
	sources := Sources{NoFile: true}
	for flag := range strings.SplitSeq(flags, "|") {
		sources.Flags = append(sources.Flags, "--"+DeclaredSetting+flag)
	}
	return sources
}

func TestABadDeclarationIsNamed(t *testing.T) {
	for _, c := range [][2]string{
		{"=orders:0", "topic orders: partitions: must be 1 to 10000"},
		{"=orders:json", "NAME:PARTITIONS:TABLE"},
		{"=orders:6:1", "topic orders: table: the kind of table must be"},
		{"=orders 6", "a topic's name must be"},
		{"=logs-*", "a topic's name must be"},
		{"=__consumer_offsets", "internal topic"},
		{"=a.b|[0].name=a_b", "topic a_b: is declared twice"},
		{"[0].name=cache|[0]=payments", "give payments an unused number"},
		{"[0].partitions=3", "without a name"},
		{"[0].replicas=3|[0].name=orders", "topic orders: unknown field"},
		{"[0]=orders|[0].config.retension.ms=1d", "retention.ms"},
		{"[0]=orders|[0].config.retention.ms=soon", "topic orders: retention.ms"},
		{"[0]=orders::json|[0].config.remote.storage.enable=false", "topic orders: its table sets remote.storage.enable=true"},
	} {
		_, _, err := Load(declaring(c[0]))
		if err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%s: got %v, want %q", c[0], err, c[1])
		}
	}
}

func TestADeclaredRetentionWithoutAUnitGetsAWarning(t *testing.T) {
	var warning string
	sources := declaring("[0]=orders|[0].config.retention.ms=7")
	sources.Warn = func(message string) { warning = message }

	_, _, err := Load(sources)
	if err != nil || strings.Count(warning, "retention.ms") != 1 {
		t.Errorf("got %q, %v", warning, err)
	}
}

func FuzzDeclaredTopics(f *testing.F) {
	f.Add("=a:1:json,b|[0]=c::raw|[0].config.retention.ms=1d")
	f.Fuzz(func(t *testing.T, flags string) {
		c, _, err := Load(declaring(flags))
		if err != nil {
			return
		}
		for _, topic := range c.Declared.Topics {
			if topicconfig.CheckName(topic.Name) != nil || topic.Partitions < 0 {
				t.Errorf("accepted %+v", topic)
			}
		}
	})
}
