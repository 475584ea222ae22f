package production

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestUsersAndACLsAreRecoveredWithTheEncryptionKey(t *testing.T) {
	parallelUnlessShort(t)
	settings := []string{
		"--korvet.storage.remote.path=file://" + t.TempDir(),
		"--korvet.storage.remote.recovery-file.encryption-key=" + strings.Repeat("k", 32),
	}
	redis := redistest.Start(t)
	harness.CreateUser(t, redis, "admin", "first secret")
	harness.CreateUser(t, redis, "shop", "second secret")
	b := harness.Start(t, harness.Options{Own: true, Redis: redis, Args: append(settings,
		"--korvet.broker.sasl.enabled=true", "--korvet.broker.acl.enabled=true", "--korvet.broker.super-users=User:admin",
	)})
	admin := kadm.NewClient(clientOf(t, b.Addr, scramUser("admin", "first secret")))
	acl := kadm.NewACLs().Allow("User:shop").AllowHosts().Topics("sales").Operations(kadm.OpRead)
	if _, err := admin.CreateACLs(t.Context(), acl.ResourcePatternType(kadm.ACLPatternLiteral)); err != nil {
		t.Fatal(err)
	}
	if _, err := admin.CreateTopics(t.Context(), 1, 1, nil, "sales", "payroll"); err != nil {
		t.Fatal(err)
	}
	b.Stop() // writes a last backup

	redis.RestartEmpty()
	settings = append(settings, "--redis-uri="+redis.URI())
	if out, code := runCommand(t, settings, "recover"); code != 0 {
		t.Fatalf("recover exits with %d:\n%s", code, out)
	}
	b.Restart()
	topics, err := kadm.NewClient(clientOf(t, b.Addr, scramUser("shop", "second secret"))).ListTopics(t.Context())
	if err != nil || !slices.Equal(topics.Names(), []string{"sales"}) {
		t.Errorf("the recovered user sees %v, error %v; want only sales", topics.Names(), err)
	}
}

func TestDoctorReportsTheRecoveryFile(t *testing.T) {
	p := startTopology(t, harness.Profile{})
	numberedJob(p.Seeds(), "events", 1).Create(t)
	expect := func(want string, args ...string) {
		t.Helper()
		redistest.Eventually(t, "doctor to report: "+want, func() bool {
			out, _ := runCommand(t, slices.Concat(p.Settings, args), "doctor")
			return strings.Contains(out, want)
		})
	}
	expect("the recovery file was last written")
	expect("recovery-file: ")
	expect(`"area": "backup"`, "--json")
	harness.CreateUser(t, p.Redis, "admin", "secret")
	expect("users are not in the recovery file")
	expect("the recovery file is off", "--korvet.storage.remote.recovery-file.enabled=false")
}
