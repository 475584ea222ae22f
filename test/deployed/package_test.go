package deployed

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/util/shellword"
	"github.com/korvet-io/korvet/test/faults/interrupted"
	"github.com/korvet-io/korvet/test/harness"
)

func (g *guest) install(file string) {
	g.run("DEBIAN_FRONTEND=noninteractive apt-get install -y /payload/" + file)
}

func TestAnUpgradeOfThePackageKeepsTheDataThroughAReboot(t *testing.T) {
	// The package of 0.6.0 uses the distribution's Redis, and later ones run their own beside it.
	releases := map[string]string{"0.6.0": "redis", "0.7.0": "korvet redis", "0.8.0": "korvet redis"}
	for version, redisUsers := range releases {
		t.Run(version, func(t *testing.T) { upgradePackage(t, version, redisUsers) })
	}
}

func upgradePackage(t *testing.T, version, redisUsers string) {
	g := startGuest(t)
	g.install("korvet-" + version + ".deb")
	g.run("systemctl enable --now korvet")
	awaitReady(t)
	job := startJob(t, "trips")
	pid := g.run("systemctl show korvet --property MainPID")

	g.install("korvet.deb")
	g.expect("systemctl show korvet --property MainPID", pid)
	job.Produce(t, 1000)
	if version == "0.6.0" { // The distribution's Redis has no append-only file.
		g.run("echo KORVET_REDIS_ALLOW_VOLATILE=true >>/etc/korvet/environment")
	}

	g.reboot()
	awaitReady(t)
	g.run("cmp /proc/$(systemctl show korvet --property MainPID --value)/exe /payload/korvet")
	continueJob(t, job)
	g.expect("ps -C redis-server -o user= | sort -u | xargs", redisUsers)
}

func TestANewInstallationSurvivesPowerFailures(t *testing.T) {
	g := startGuest(t)
	g.install("korvet.deb")
	g.run("echo KORVET_ALLOW_ANONYMOUS=true >>/etc/korvet/environment")
	g.run("systemctl enable --now korvet; sync")
	awaitReady(t)
	jobs := []*harness.Job{startJob(t, "trips"), startJob(t, "copied", quickCopies, "storage.layout=batch")}
	g.run("sudo -u korvet korvet doctor")
	g.await("find /var/lib/korvet/tables -name '*.parquet' | grep copied")

	g.run("umask 077; korvet duckdb install --from /payload/wheels")
	countOnBroker(t, jobs[0])

	cutPowerAfterTraffic(g, jobs...)
	cutPowerInTransaction(g)
	restoreFromBackup(g)
	for _, job := range jobs {
		continueJob(t, job)
	}
	g.run("sudo -u korvet korvet tables verify copied")
	g.expect("redis-cli dbsize", "0") // The distribution's Redis runs too.

	g.run("systemctl stop korvet")
	g.expect("systemctl show korvet --property Result --value", "success")
}

// The profile belongs to the person behind sudo, who then needs neither sudo nor the settings.
func TestKorvetInitSetsUpTheService(t *testing.T) {
	g := startGuest(t)
	g.install("korvet.deb")
	g.run("useradd --create-home ann; korvet duckdb install --from /payload/wheels")
	g.run("umask 077; SUDO_USER=ann korvet init server --host localhost --yes; systemctl enable --now korvet; sync")
	asAnn := func(script string) string { return "su - ann -c " + shellword.Quote(script) }
	g.await(asAnn("korvet topics list"))

	g.run(asAnn(`korvet topics create trips && echo '{"city":"Rome"}' | korvet produce trips`))
	g.run("korvet certificates renew")
	g.reboot()
	g.await(asAnn("korvet topics list"))

	g.expect(asAnn("korvet sql --csv 'SELECT city FROM trips' 2>/dev/null"), "city\nRome")
	g.run(asAnn("korvet doctor --timeout 1m"))
}

// restoreFromBackup follows the guide, with the bare environment of cron.
func restoreFromBackup(g *guest) {
	g.run("install -d -o korvet /mnt/backups")
	g.expect("sudo -u korvet env -i korvet backup create /mnt/backups --config /etc/korvet/korvet.yml --quiet 2>&1", "")

	g.run("systemctl stop korvet; rm -r /var/lib/korvet; install -d -o korvet -g korvet -m 750 /var/lib/korvet")
	g.run("sudo -u korvet korvet backup restore /mnt/backups")
	g.run("systemctl start korvet")
	awaitReady(g.t)
}

// cutPowerAfterTraffic cuts the power straight after an acknowledgement and a commit. It requires that the broker returns
// unaided, with every record and the commit.
func cutPowerAfterTraffic(g *guest, jobs ...*harness.Job) {
	t := g.t
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(kafkaAddr))
	must(t, err)
	defer admin.Close()

	committed := kadm.Offsets{}
	for _, job := range jobs {
		job.Produce(t, 9000)
		committed.AddOffset(job.Topic, 0, int64(job.Records), -1)
	}
	must(t, admin.CommitAllOffsets(t.Context(), "billing", committed))
	for _, job := range jobs {
		job.Produce(t, 100)
	}

	g.cutPower()
	g.boot()
	awaitReady(t)

	ends, err := admin.ListEndOffsets(t.Context())
	must(t, err)
	commits, err := admin.FetchOffsets(t.Context(), "billing")
	must(t, err)
	for _, job := range jobs {
		end, commit := ends[job.Topic][0].Offset, commits[job.Topic][0].At
		t.Logf("%s has kept %d of %d records", job.Topic, end, job.Records)
		if end != int64(job.Records) || commit != committed[job.Topic][0].At {
			t.Errorf("%s ends at %d with the commit %d, want %d and %d", job.Topic, end, commit, job.Records, committed[job.Topic][0].At)
		}
	}
}

// cutPowerInTransaction cuts the power straight after a registration of a schema and the first record of a transaction,
// which must then commit whole.
func cutPowerInTransaction(g *guest) {
	t := g.t
	harness.Command(t, "topics", "create", "transfers", "-b", kafkaAddr)
	producer := interrupted.Franz(t, []string{kafkaAddr})
	must(t, producer.Play("transfers", "init,begin,send 0 opening,commit"))
	registry, err := sr.NewClient(sr.URLs("http://" + httpAddr))
	must(t, err)

	registered, err := registry.CreateSchema(t.Context(), "amounts", sr.Schema{Schema: `"long"`})
	must(t, err)
	must(t, producer.Play("transfers", "begin,send 0 debit"))
	g.cutPower()
	g.boot()
	awaitReady(t)

	schema, err := registry.SchemaByID(t.Context(), registered.ID)
	if err != nil || schema.Schema != `"long"` {
		t.Errorf("schema %d is %q (%v)", registered.ID, schema.Schema, err)
	}
	must(t, producer.Play("transfers", "send 0 credit,commit"))
	g.expect("korvet consume transfers --from-beginning --exit-at-end 2>/dev/null", "opening\ndebit\ncredit")
}
