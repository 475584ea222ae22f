package production

import (
	"regexp"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness/initialized"
	"github.com/korvet-io/korvet/test/harness/program"
)

func TestAServerFromInitPassesTheChecklistOnceItIsWatchedAndBackedUp(t *testing.T) {
	t.Parallel()
	s := initialized.Start(t, "--keep-rows forever")
	s.Run("korvet topics create orders; echo '{}' | korvet produce orders")
	s.Refuse("korvet doctor --production", "no backup is known")

	s.Run("korvet backup create backups; curl -fs --cacert tls/ca.pem -u admin:$(cat admin/password) " + s.HTTP + "/metrics")

	// The disk of the test's temporary files may be of any kind.
	open := regexp.MustCompile(`production: (1|[3-9]|1\d)\. .*\n  (warning|error)`)
	program.Await(t, func() error {
		_, err := s.Try("(korvet doctor --production || true) | grep \"every broker's metrics are read\"")
		return err
	})
	for _, where := range []string{"--profile localhost", "--config korvet.yml"} {
		out, _ := s.Try("korvet doctor --production " + where)
		found := open.FindAllStringSubmatch(out, -1)
		if len(found) != 3 || found[0][1] != "1" || found[1][1] != "3" || found[2][1] != "10" {
			t.Errorf("only the single machine and its name should be left:\n%s", out)
		}
	}
}

func TestTheRowsOfANewTopicOutliveItsRecords(t *testing.T) {
	t.Parallel()
	s := initialized.Start(t, "--keep-rows forever")
	s.Run(`korvet topics create trips --config retention.ms=1000 --config segment.ms=1000
		echo '{"city":"Rome"}' | korvet produce trips`)

	program.Await(t, func() error {
		_, err := s.Try(`test -z "$(korvet consume trips --exit-at-end)"`)
		return err
	})
	s.Expect("korvet sql --csv 'SELECT city FROM trips'", "Rome")

	// Only an explicit value removes a pinned one, so only that is reported as a loss.
	const alter = "korvet topics alter trips --dry-run --json "
	program.Await(t, func() error {
		_, err := s.Try(alter + "--config remote.storage.iceberg.retention.ms=-2 | grep history")
		return err
	})
	s.Run("! " + alter + "--delete-config remote.storage.iceberg.retention.ms | grep history")
}

// The old folder has gone with its machine, so the restored users do not have the new folder's password.
func TestABackupIsRestoredIntoANewFolderFromInit(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	old := initialized.Start(t, "")
	old.Run("korvet topics create orders; echo hello | korvet produce orders; korvet backup create " + backups)
	old.Stop()

	s := initialized.Start(t, "")
	s.Stop()
	out := s.Run("rm -r data; korvet backup restore " + backups + " 2>&1")
	if strings.Contains(out, "warning") {
		t.Errorf("the settings differ only in their folder and ports: %s", out)
	}

	s.Launch()
	s.Run(regexp.MustCompile(`korvet users set-password .*`).FindString(out))
	s.Expect("korvet consume orders --exit-at-end", "hello")
}

func TestUsersFromInitSurviveARestartAndTheLossOfRedis(t *testing.T) {
	t.Parallel()
	s := initialized.Start(t, "--store file://"+t.TempDir())
	s.Run(`korvet topics create orders; korvet users create-app shop --read orders --dir shop`)
	s.Expect("korvet users create-app shop-eu --read orders 2>&1", "User:shop-eu and User:shop can use some of the same groups")
	s.Run("echo second > second; korvet users set-password admin --password-file second")
	checkLogins := func() {
		t.Helper()
		s.Refuse("korvet topics list", "uthentication")
		s.Expect("korvet topics list --sasl-password-file second", "orders")
		s.Expect("korvet topics list --command-config shop/java.properties", "orders")
	}

	s.Stop()
	s.Launch()
	checkLogins()

	s.Stop()
	s.Run("rm -r data; korvet recover --config korvet.yml")
	s.Launch()
	checkLogins()
}
