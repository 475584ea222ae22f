package doctor

import (
	"cmp"
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/metadata"
)

// backupNews is how long a target that is no longer used stays in the report, if there is a later one.
const backupNews = 8 * 24 * time.Hour

// backups reports the latest runs of korvet backup. Other checks report a failure of Redis.
func (d diagnosis) backups(ctx context.Context, s *direct.Storage) (findings []Finding) {
	targets, _ := s.Metadata("").BackupTargets(ctx)
	for i, t := range targets {
		if i == 0 || t.Running || time.Since(t.Began) < backupNews {
			findings = append(findings, Check{Area: "full-backup", Subject: t.String()}.backupTarget(t))
		}
	}
	return findings
}

func (c Check) backupTarget(t metadata.BackupTarget) Finding {
	began := t.Began.Format(time.RFC3339)
	switch {
	case t.Running && t.Mark != "":
		return c.Pass("a backup has been running since " + began + ", and no table file is deleted until it ends")
	case t.Running:
		return c.Pass("a backup has been running since " + began)
	case t.Newest.Before(t.Began):
		return c.Warn("the backup of "+began+" has failed: "+cmp.Or(t.Failure, "the command was killed or cut off"),
			"repeat 'korvet backup create'")
	}
	return c.Pass("the newest backup is of " + t.Newest.Format(time.RFC3339))
}
