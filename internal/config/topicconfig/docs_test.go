package topicconfig

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write docs/reference/topic-settings.md")

const page = "../../../docs/reference/topic-settings.md"

// TestDocumentationMatchesTheTable keeps the users' page equal to the table; -update writes it.
func TestDocumentationMatchesTheTable(t *testing.T) {
	want := renderPage()
	if *update {
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Errorf("%s does not match the table: run go test ./internal/config/topicconfig -update", page)
	}
}

// Kafka refuses a topic with a setting that it does not know.
func TestTheGuideKeepsKorvetsSettingsFromMirrorMaker(t *testing.T) {
	guide, err := os.ReadFile("../../../docs/guides/leaving.md")
	if err != nil {
		t.Fatal(err)
	}
	_, list, _ := strings.Cut(string(guide), "\nconfig.properties.exclude =")
	list, _, _ = strings.Cut(strings.NewReplacer("\\\n", "", " ", "", ",", "|").Replace(list), "\n")
	excluded := regexp.MustCompile("^(" + list + ")$")

	for _, s := range table() {
		if s.Product && !excluded.MatchString(s.Name) {
			t.Errorf("config.properties.exclude lacks %s", s.Name)
		}
	}
	for _, name := range []string{"cleanup.policy", "retention.ms", "delete.retention.ms", "max.message.bytes"} {
		if excluded.MatchString(name) {
			t.Errorf("config.properties.exclude matches %s, which must be copied", name)
		}
	}
}

const pinnedSection = "## Settings without effect\n\n" +
	"A new value of one of korvet's own settings is refused if it cannot take effect, such as a dictionary in the batch " +
	"layout, or a table's setting on a topic without a table. A topic that has such a value already can keep it. " +
	"Kafka's settings are accepted as in Kafka.\n\n" +
	"## Pinned settings\n\n" +
	"korvet pins six defaults on a topic, so that a later change of the server's settings does not affect it: " +
	"`storage.compression.type`, `storage.compression.dictionary.enabled`, a `remote.storage.enable` that comes from " +
	"a pattern or the shared layout, and a tiered topic's `remote.storage.iceberg.target.lag.ms`, " +
	"`remote.storage.iceberg.column.prefix` and `remote.storage.iceberg.retention.ms`. They are reported " +
	"as defaults, and stay when a change omits or deletes them. A [protected](storage.md#protected-topics) topic " +
	"also has its retention and cleanup policy pinned. Recovery files, tables and " +
	"[copies](../guides/copying.md) keep their values.\n"

func renderPage() string {
	var kafkas, own strings.Builder
	var inactive []string
	for _, s := range table() {
		switch {
		case s.Effect != Active:
			inactive = append(inactive, s.Name)
		case s.Product:
			own.WriteString(row(s))
		default:
			kafkas.WriteString(row(s))
		}
	}

	const header = "| setting | type | default | meaning |\n|---|---|---|---|\n"
	return `# Topic settings

<!-- Written by go test ./internal/config/topicconfig -update from the table in internal/config/topicconfig/table.go. -->

A value set on the topic overrides the first matching pattern in ` + "`korvet.topics`" + `, which overrides the
broker's default. Every setting of Apache Kafka 4.4 is accepted and validated as in Kafka. Times are in
milliseconds, sizes in bytes.

` + pinnedSection + `
## korvet's own

` + header + own.String() + `
## Kafka's

` + header + kafkas.String() + `
## Without effect

Redis does the flushing, indexing, replication and failover. These settings have Kafka's defaults, and are only validated
and stored, so that tools which set them keep working: ` + "`" + strings.Join(inactive, "`, `") + "`.\n"
}

func row(s Setting) string {
	def := shown(s.Default)
	if s.KafkaDefault != "" {
		def += " (Kafka: " + s.KafkaDefault + ")"
	}
	return fmt.Sprintf("| `%s` | %s | %s | %s |\n", s.Name, strings.ToLower(s.Type.String()), def, s.Doc+creationOnly(s))
}

func shown(v string) string {
	switch v {
	case "":
		return "(empty)"
	case longMax:
		return "9223372036854775807 (no limit)"
	}
	return v
}

func creationOnly(s Setting) string {
	if s.CreationOnly {
		return " It can be set only at creation."
	}
	return ""
}
