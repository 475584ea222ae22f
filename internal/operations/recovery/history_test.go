package recovery

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
)

func TestRecoveryNeverShortensATablesRetention(t *testing.T) {
	const history, week, year = topicconfig.TableRetention, "604800000", "31536000000"
	for name, c := range map[string]struct {
		inBackup      string // the table has a year, in version 2
		backupVersion int64
		backupAge     time.Duration
		want          string
	}{
		"set after a current backup": {"-2", 1, time.Second, year},
		"lowered before a backup":    {week, 3, time.Second, week},
		"an outdated backup":         {week, 1, time.Hour, "-1"},
		"both agree":                 {year, 2, time.Hour, year},
	} {
		w := newFixture(t)
		inTable := `{"remote.storage.enable":"true","retention.ms":"` + week + `","` + history + `":"` + year + `"}`
		properties := iceberg.Properties{tables.ConfigsProperty: inTable, tables.TopicVersionProperty: "2"}
		w.table("a", later1, 1, properties, run{0, 0, 9})
		w.backUp(c.backupAge, recoveryfile.Content{Topics: []recoveryfile.Topic{{
			Name: "a", ID: later1, Version: c.backupVersion, Logs: []recoveryfile.Bounds{{}},
			Configs: map[string]string{"remote.storage.enable": "true", "retention.ms": week, history: c.inBackup},
		}}})
		w.recover()
		found, err := w.target.Metadata.ReadState(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if got := found.Topics["a"].Configs[history]; got != c.want {
			t.Errorf("%s: the table's retention is %s, want %s", name, got, c.want)
		}
	}
}

func TestTheAdviceToResumeRetentionKeepsTheHistory(t *testing.T) {
	const year = "31536000000"
	with := map[string]string{"remote.storage.enable": "true", topicconfig.TableRetention: year}
	without := map[string]string{"remote.storage.enable": "true"}
	source := newFixture(t).source

	for name, topic := range map[string]*Topic{
		"no backup":                     {Configs: with},
		"table and backup do not agree": {Configs: without, otherConfigs: with, inBackup: true},
	} {
		topic.Logs = []Log{{End: 10}}
		a := &attempt{CatchUp: &CatchUp{Source: source, Log: slog.New(slog.DiscardHandler)}}
		a.protectRecords(topic)

		const want = "--config " + topicconfig.TableRetention + "=" + year + " --delete-config retention.ms"
		if len(a.notes) != 1 || !strings.Contains(a.notes[0].Fix, want) {
			t.Errorf("%s: the advice is %+v", name, a.notes)
		}
	}
}
