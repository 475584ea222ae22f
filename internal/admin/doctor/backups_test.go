package doctor

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
)

func TestBackupsAreJudgedByTheNewestAndByEachLastRun(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)
	taken := func(location string, ago time.Duration) metadata.BackupTarget {
		return metadata.BackupTarget{Location: location, Began: now.Add(-ago), Newest: now.Add(-ago)}
	}
	history := func(targets ...metadata.BackupTarget) backupHistory {
		return backupHistory{targets: targets, maxAge: day}
	}
	failed := metadata.BackupTarget{Location: "s3://b", Began: now, Failure: "no room"}
	running := metadata.BackupTarget{Location: "s3://b", Began: now, Running: true}
	original := taken("s3://a", time.Hour)
	original.Generation = "earlier"
	recovered := history()
	recovered.installation.Recovered = true

	for name, c := range map[string]struct {
		history backupHistory
		want    []string
	}{
		"never":        {history(), []string{"warning no backup is known, .*max-age=0"}},
		"not expected": {backupHistory{}, []string{"ok no backup is expected"}},
		"recent":       {history(taken("s3://a", time.Hour)), []string{"ok .* 1h0m0s ago", "s3://a ok"}},
		"overdue":      {history(taken("s3://a", 9*day)), []string{"warning a backup is overdue.* 216h", "s3://a ok"}},
		"no limit":     {backupHistory{targets: []metadata.BackupTarget{taken("s3://a", 9*day)}}, []string{"ok .* ago", "s3://a ok"}},
		"first run":    {history(running), []string{"warning no backup", "s3://b ok .* running"}},
		"one of two":   {history(failed, taken("s3://a", time.Hour)), []string{"ok .* ago", "s3://b warning .* no room", "s3://a ok"}},
		"retired":      {history(taken("s3://a", time.Hour), taken("s3://old", 9*day)), []string{"ok .* ago", "s3://a ok"}},
		"restored":     {history(original), []string{"ok .* ago", "s3://a warning .*--take-over"}},
		"recovered":    {recovered, []string{"warning .*korvet recover.*--take-over"}},
	} {
		findings := c.history.findings(now)
		if len(findings) != len(c.want) {
			t.Errorf("%s: got %v, want %q", name, findings, c.want)
			continue
		}
		for i, f := range findings {
			got := fmt.Sprintf("%s %s %s; %s", f.Subject, f.Level, f.Message, f.Fix)
			if !regexp.MustCompile(c.want[i]).MatchString(got) {
				t.Errorf("%s: got %q, want %q", name, got, c.want[i])
			}
		}
	}
}
