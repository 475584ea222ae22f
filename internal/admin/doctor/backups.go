package doctor

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/metadata"
)

const (
	backupArea   = "full-backup"
	takeOverFix  = "give 'korvet backup create' --take-over once, or a new location"
	scheduleHelp = "see 'korvet docs guides/backup#every-night'"
)

// backups reports the age of the newest backup, and the latest runs of korvet backup. Other checks report a failure of
// Redis.
func (d diagnosis) backups(ctx context.Context, s *direct.Storage) []Finding {
	if obstacle, _ := backend.BackupObstacle(d.Config); obstacle != "" {
		return []Finding{Check{Area: backupArea}.Pass("not checked, because " + obstacle +
			": see 'korvet docs reference/recovery#installations-that-need-another-way'")}
	}

	installation, err := metadata.ReadInstallation(ctx, s.Redis, d.Namespace)
	if err != nil || installation.Incomplete() {
		return nil
	}
	targets, err := s.Metadata("").BackupTargets(ctx)
	if err != nil {
		return nil
	}
	for i, t := range targets {
		if t.Failure != "" {
			targets[i].Failure = d.detail(t.Failure)
		}
	}
	return backupHistory{targets, installation, d.Backup.MaxAge}.findings(time.Now())
}

// backupHistory is what is known and expected of an installation's backups.
type backupHistory struct {
	targets      []metadata.BackupTarget
	installation metadata.Installation
	maxAge       time.Duration
}

func (h backupHistory) findings(now time.Time) []Finding {
	findings := []Finding{h.age(now)}
	for _, t := range metadata.TargetsInUse(h.targets, now) {
		findings = append(findings, h.lastRun(t))
	}
	return findings
}

// age judges the newest backup in any location, because Redis cannot tell which locations are meant to be used again.
func (h backupHistory) age(now time.Time) Finding {
	check := Check{Area: backupArea}
	newest := metadata.NewestBackup(h.targets)
	age := max(now.Sub(newest), 0)

	switch {
	case newest.IsZero() && h.maxAge == 0:
		return check.Pass("no backup is expected, because korvet.backup.max-age is 0")
	case newest.IsZero() && h.installation.Recovered:
		return check.Warn("no backup is known since 'korvet recover', and locations with earlier ones refuse new ones", takeOverFix)
	case newest.IsZero():
		return check.Warn("no backup is known, so a deleted topic or a lost store could not be brought back",
			"run 'korvet backup create' regularly ("+scheduleHelp+"), or set korvet.backup.max-age=0 to do without")
	case h.maxAge > 0 && age > h.maxAge:
		return check.Warn(fmt.Sprintf("a backup is overdue: the last one was taken %v ago", age.Round(time.Second)),
			"check the job that runs 'korvet backup create' ("+scheduleHelp+"), or raise korvet.backup.max-age")
	}
	return check.Pass(fmt.Sprintf("the last backup was taken %v ago", age.Round(time.Second)))
}

func (h backupHistory) lastRun(t metadata.BackupTarget) Finding {
	check := Check{Area: backupArea, Subject: t.String()}
	began := t.Began.Format(time.RFC3339)
	newest := "the newest backup is of " + t.Newest.Format(time.RFC3339)

	switch {
	case t.Running && t.Mark != "":
		return check.Pass("a backup has been running since " + began + ", and no table file is deleted until it ends")
	case t.Running:
		return check.Pass("a backup has been running since " + began)
	case t.Failed():
		return check.Warn("the backup of "+began+" has failed: "+cmp.Or(t.Failure, "the command was killed or cut off"),
			"repeat 'korvet backup create'")
	case t.Generation != "" && t.Generation != h.installation.Generation:
		return check.Warn(newest+", before a restore or a recovery, so the next one will be refused", takeOverFix)
	}
	return check.Pass(newest)
}
