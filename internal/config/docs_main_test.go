package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// mainSetting is a setting that most operators need, with advice on choosing its value.
type mainSetting struct{ name, advice string }

// mainSettings open the settings reference. The checklist in docs/guides/production.md links to their titles.
var mainSettings = []struct {
	title    string
	settings []mainSetting
}{
	{"Addresses", []mainSetting{
		{"broker.id", "A different number on each broker"},
		{"broker.advertised-host", "The name by which clients reach this broker"},
		{"broker.port", "The port for Kafka clients"},
		{"http.port", "The port for the console, metrics, the schema registry and query engines"},
	}},
	{"Where the data is", []mainSetting{
		{"peers", "The machines of a [replicated cluster](../guides/replicated.md), on which korvet runs Redis itself"},
		{"peer-secret-file", "A file with the secret that those machines share"},
		{"redis.data-dir", "The directory for the data of a Redis that korvet runs"},
		{"redis.uri", "The address of [your own Redis](../guides/durability.md), in place of the three settings above"},
		{"storage.remote.path", "The bucket or directory for tables and recovery files, such as `s3://bucket/korvet`"},
		{"storage.remote.s3.endpoint", "The URL of an S3 server other than Amazon's"},
		{"storage.remote.recovery-file.encryption-key", "32 or more random characters, without which the recovery file has no " +
			"users. It does not encrypt backups."},
	}},
	{"Capacity", []mainSetting{
		{"memory-budget", "The memory that the broker may use, not counting Redis"},
		{"redis.child-maxmemory", "The memory limit of a Redis that korvet runs, or 0 for a part of the machine's memory"},
		{"storage.layout", "`batch` for throughput, or `record` if Redis clients read the records"},
		{"broker.auto-create-topics-enable", "`false`, if clients must not create a topic just by using it"},
	}},
	{"Access", []mainSetting{
		{"broker.tls", "`true`, to encrypt the Kafka port"},
		{"http.tls", "`true`, to encrypt the HTTP port"},
		{"broker.cert-file", "The certificate for both ports"},
		{"broker.key-file", "That certificate's private key"},
		{"broker.sasl.enabled", "`true`, to require a login on both ports"},
		{"broker.acl.enabled", "`true`, to let users do only what their ACLs allow"},
		{"broker.super-users", "The users who need no ACLs, such as `User:admin`"},
	}},
}

// documentMain renders mainSettings with their real defaults.
func documentMain(t *testing.T) string {
	var out strings.Builder
	for _, group := range mainSettings {
		fmt.Fprintf(&out, "\n### %s\n| setting | default | set it to |\n|---|---|---|\n", group.title)
		for _, main := range group.settings {
			i := slices.IndexFunc(settings(), func(row setting) bool { return row.name == "korvet."+main.name })
			if i < 0 {
				t.Fatalf("there is no setting korvet.%s", main.name)
			}

			row := settings()[i]
			fmt.Fprintf(&out, "| `%s` | %s | %s |\n", row.name, code(row.def), main.advice)
		}
	}
	return out.String()
}
