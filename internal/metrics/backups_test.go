package metrics

import (
	"testing"
	"time"
)

func TestNoBackupDiffersFromUnknownBackups(t *testing.T) {
	var backups *Backups
	m := New(Options{Backups: func() *Backups { return backups }})
	expectSeries(t, m, "korvet_full_backup_")

	backups = &Backups{MaxAge: time.Hour}
	expectSeries(t, m, "korvet_full_backup_", "max_age_seconds 3600", "newest_timestamp_seconds 0")

	backups.Newest = time.Unix(100, 0)
	backups.Locations = map[string]BackupLocation{"a": {Newest: backups.Newest}, "b": {Failed: time.Unix(200, 0)}}
	expectSeries(t, m, "korvet_full_backup_newest_timestamp_seconds ", "100")
	expectSeries(t, m, "korvet_full_backup_location_newest_timestamp_seconds", `{location="a"} 100`, `{location="b"} 0`)
	expectSeries(t, m, "korvet_full_backup_location_failure_timestamp_seconds", `{location="a"} 0`, `{location="b"} 200`)
}

func TestTheRecoveryFileIsDescribed(t *testing.T) {
	m := New(full())
	m.RecoveryFile.Written(7)
	m.RecoveryFile.Failing(true)
	m.RecoveryFile.Current(time.Unix(1234, 0))
	m.RecoveryFile.last.Set(1000)

	expectSeries(t, m, "korvet_recovery_file_",
		"failing 1", "last_success_timestamp_seconds 1234", "last_write_timestamp_seconds 1000", "size_bytes 7", "writes_total 1")
}
