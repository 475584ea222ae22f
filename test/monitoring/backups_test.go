package monitoring

import (
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

func TestAMissingBackupAndThenAnOverdueOneRaiseAlerts(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := harness.Start(t, harness.Options{Own: true, DataDir: dir, Args: []string{"--korvet.backup.max-age=1s"}})
	p := startPrometheus(t, b)
	p.await(`ALERTS{alertname="KorvetBackupMissing"}`)

	harness.Command(t, "backup", "create", t.TempDir(), "--korvet.redis.child=true", "--korvet.redis.data-dir="+dir)
	p.await(`ALERTS{alertname="KorvetBackupOverdue"}`)
	p.expectNone(`ALERTS{alertname=~"KorvetBackup(Missing|Failed)"}`)
}
