package postgres

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/korvet-io/korvet/internal/admin/useradmin"
	"github.com/korvet-io/korvet/internal/security/users"
	"github.com/korvet-io/korvet/test/harness"
)

func TestAPasswordWithAccentsWorksInPsqlAndForKafka(t *testing.T) {
	p := start(t, "--korvet.sql.enabled=true", "--korvet.broker.sasl.enabled")
	admin := useradmin.Broker{Client: addAdmin(t, p, nil)}
	bin, err := filepath.EvalSymlinks(filepath.Join(harness.PostgreSQL(t), "postgres"))
	check(t, err)
	psql := func(user, password string) error {
		cmd := exec.CommandContext(t.Context(), filepath.Join(bin, "psql"), "-Xw", "-U", user, "-c", "SHOW TimeZone", urlOf(t, p.Brokers[0]))
		cmd.Env = append(os.Environ(), "PGPASSWORD="+password)
		return cmd.Run()
	}

	for user, password := range map[string]string{
		"composed": "caf\u00e9", "combining": "cafe\u0301", "compatible": "n\u00ba\u00a01", "prohibited": "cafe\u0301\ue000",
	} {
		changes, err := users.SetDefaultPassword(user, password)
		check(t, err)
		_, err = admin.Apply(t.Context(), changes)
		check(t, err)

		if err := psql(user, password); err != nil {
			t.Errorf("psql as %s: %v", user, err)
		}
		if psql(user, password+"\u0301") == nil {
			t.Errorf("psql as %s has logged in with another password", user)
		}
		check(t, kafka(t, p, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism())).Ping(t.Context()))
	}
}
