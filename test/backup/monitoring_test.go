package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const (
	newestMetric  = "korvet_full_backup_newest_timestamp_seconds"
	failureMetric = "korvet_full_backup_location_failure_timestamp_seconds"
)

func (s *site) awaitMetric(name string, want func(float64) bool) {
	s.Helper()
	eventually(s, func() error {
		if got := s.broker.Metric(name); !want(got) {
			return fmt.Errorf("%s is %v", name, got)
		}
		return nil
	})
}

func (s *site) expectDoctor(text string, settings ...string) {
	s.Helper()
	out, _ := s.command(append([]string{"doctor", "--korvet.http.port=0"}, settings...)...).CombinedOutput()
	if !strings.Contains(string(out), text) {
		s.Errorf("doctor does not report %q:\n%s", text, out)
	}
}

func TestMetricsAndDoctorFollowTheBackups(t *testing.T) {
	positive := func(v float64) bool { return v > 0 }
	zero := func(v float64) bool { return v == 0 }
	s := newSite(t).start()
	s.awaitMetric("korvet_full_backup_max_age_seconds", func(v float64) bool { return v == 36*3600 })
	s.awaitMetric(newestMetric, zero)
	s.expectDoctor("no backup is known")

	target := filepath.Join(t.TempDir(), "backups")
	created := s.backUp(target)
	isCreated := func(v float64) bool { return v == float64(created.Time.Unix()) }
	s.awaitMetric(newestMetric, isCreated)
	s.expectDoctor("the last backup was taken")
	s.expectDoctor("a backup is overdue", "--korvet.backup.max-age=1ms")

	// The run fails before it has a lease.
	must(t, os.Rename(target, target+".moved"))
	must(t, os.WriteFile(target, nil, 0o600))
	s.expectFailure("not a directory", "backup", "create", target)
	s.awaitMetric(failureMetric, positive)
	s.expectDoctor("not a directory")

	restored := newSite(t).restore(target + ".moved").start()
	restored.awaitMetric(newestMetric, isCreated)
	restored.expectDoctor("the next one will be refused")
	restored.expectFailure("--take-over", "backup", "create", target+".moved")
	restored.awaitMetric(failureMetric, positive)
	restored.backUp(target+".moved", "--take-over")
	restored.awaitMetric(failureMetric, zero)
}
