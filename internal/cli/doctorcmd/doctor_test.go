package doctorcmd

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/korvet-io/korvet/internal/admin/doctor"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/redis/redischeck"
)

func TestDoctorReadsThePackagedSettings(t *testing.T) {
	dir := t.TempDir()
	tables := filepath.Join(dir, "tables")
	for name, text := range map[string]string{"korvet.yml": "korvet.storage.remote.path: file://" + tables,
		"environment": "# a=b\nKORVET_REDIS_PASSWORD='a b'\nKORVET_BROKER_ID=9\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, findings := new(doctorFlags).loadSettings(&process.Env{Vars: []string{"KORVET_BROKER_ID=2"}, Err: io.Discard,
		ServiceFile: filepath.Join(dir, "korvet.yml")}, false)
	if c == nil || c.Storage.Remote.Path != "file://"+tables || c.Redis.Password != "a b" || c.Broker.ID != 2 {
		t.Fatalf("%+v, %+v", c, findings)
	}
	_, findings = doctor.Check{Subject: c.Storage.Remote.Path}.Store(t.Context(), objstore.S3{})
	if _, err := os.Stat(tables); err == nil || findings[0].Level != redischeck.Warning {
		t.Errorf("the service's directory must be reported, not created: %+v", findings)
	}
}
