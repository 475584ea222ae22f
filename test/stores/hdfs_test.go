package stores

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func (c contractTests) runOnHDFS(t *testing.T, cluster *miniCluster, names ...string) {
	out := output(t, []string{"KORVET_TEST_STORE=" + cluster.root}, string(c),
		"-test.v", "-test.timeout=10m", "-test.run=^("+strings.Join(names, "|")+")$/given")
	if strings.Count(out, "    --- PASS") != len(names) {
		t.Errorf("not all tests used the store:\n%s", out)
	}
}

func TestHDFSKeepsTheContract(t *testing.T) {
	tests := buildContractTests(t)
	all := slices.DeleteFunc(slices.Concat(onOneNode, acrossNodes), func(name string) bool { return strings.Contains(name, "Bucket") })
	const transfer = "TestObjectsAreReadAsTheyWereWritten"

	t.Run("plain", func(t *testing.T) { tests.runOnHDFS(t, startHDFS(t, 1, 1), all...) })
	t.Run("Kerberos and a failover", func(t *testing.T) {
		c, _, _ := startSecureHDFS(t, 2, "authentication")
		c.run(t, "stand-by 0", "activate 1")
		tests.runOnHDFS(t, c, all...)
	})
	t.Run("integrity", func(t *testing.T) {
		c, _, _ := startSecureHDFS(t, 1, "integrity")
		tests.runOnHDFS(t, c, transfer)
	})
	t.Run("privacy", func(t *testing.T) {
		c, _, _ := startSecureHDFS(t, 1, "privacy",
			"dfs.encrypt.data.transfer=true", "dfs.encrypt.data.transfer.cipher.suites=AES/CTR/NoPadding")
		tests.runOnHDFS(t, c, transfer, "TestListingsHaveAllObjects")
	})
}

// installation is a broker with a small child Redis, and the declared topic events.
type installation struct {
	*harness.Broker
	settings []string // for commands
	job      *harness.Job
}

func prepareInstallation(t *testing.T, path string, settings ...string) *installation {
	dir := t.TempDir()
	settings = slices.Concat(settings, []string{
		"--korvet.storage.remote.path=" + path, "--korvet.declared-topics[0]=events:6:json",
		"--korvet.declared-topics[0].config.remote.storage.iceberg.target.lag.ms=2s",
	})
	b := harness.Prepare(t, harness.Options{DataDir: dir, Env: []string{smallRedis}, Args: settings})

	job := eventsJob("events")
	job.Seeds = []string{b.Addr}
	return &installation{b, append(settings, "--korvet.redis.data-dir="+dir, "--korvet.redis.child=true",
		"--korvet.broker.port="+portOf(b.Addr), "--korvet.http.port="+portOf(b.HTTPAddr), "--korvet.redis.port="+portOf(b.RedisAddr)), job}
}

func portOf(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }

func (i *installation) command(t *testing.T, args ...string) string {
	t.Helper()
	return harness.Command(t, append(args, i.settings...)...)
}

// counts is what the queries return if the table has each record once.
func (i *installation) counts() string { return fmt.Sprintf("%d,%[1]d,%[1]d\n", i.job.Records) }

// check reads the topic with a consumer and with DuckDB, whose key for some bucket must not matter.
func (i *installation) check(t *testing.T) {
	t.Helper()
	i.job.Verify(t)

	env := append(harness.DuckDB(t), "AWS_ACCESS_KEY_ID=other", "AWS_SECRET_ACCESS_KEY=other", "AWS_EC2_METADATA_DISABLED=true")
	got := output(t, env, harness.Binary(t), "sql", "-b", i.Addr, "--catalog", i.URL(""), "--csv",
		"SELECT count(*), count(DISTINCT n), max(n) + 1 FROM events")
	if !strings.HasSuffix(got, i.counts()) {
		t.Errorf("DuckDB returned %s, want %s", got, i.counts())
	}
}

// awaitCopied returns the table's location once it has all records.
func (i *installation) awaitCopied(t *testing.T) string {
	var body string
	redistest.Eventually(t, "the table to have all records", func() bool {
		_, body = i.Get("/iceberg/v1/namespaces/korvet/tables/events")
		return strings.Contains(body, fmt.Sprintf(`"total-records":"%d"`, i.job.Records))
	})

	var table struct{ Metadata struct{ Location string } }
	must(t, json.Unmarshal([]byte(body), &table))
	return table.Metadata.Location
}

func TestHDFSCarriesTheMainJobAcrossAFailover(t *testing.T) {
	c := startHDFS(t, 2, 1)
	i := prepareInstallation(t, c.root+"/tier", "--korvet.storage.remote.metadata-max-age=1s", "--korvet.storage.worker.tick-interval=2s")
	i.Restart()

	i.job.Produce(t, redisMemory)
	c.run(t, "stop-name-node 0", "activate 1")
	i.job.Produce(t, 2*redisMemory)
	i.check(t)

	script, err := filepath.Abs("hadoop/count.py")
	must(t, err)
	got := output(t, []string{"SPARK_LOCAL_IP=127.0.0.1", "HADOOP_USER_NAME=korvet"}, harness.Python(t), script,
		harness.Spark(t), i.URL("/iceberg"), i.awaitCopied(t))
	if got != i.counts()+i.counts() {
		t.Errorf("Spark returned %s, want twice %s", got, i.counts())
	}

	expectText(t, i.command(t, "tables", "erase", "events", "--filter", "value.n == 7"), "The erasure is complete")
}

func TestHDFSWithAKeytabWorksWithTheOtherFeatures(t *testing.T) {
	c, kdc, keytab := startSecureHDFS(t, 1, "privacy")
	t.Setenv("KRB5CCNAME", filepath.Join(c.dir, "none"))
	login := []string{"--korvet.storage.remote.hdfs.keytab-file=" + keytab, "--korvet.storage.remote.hdfs.principal=korvet"}
	filled := func(t *testing.T, path string, settings ...string) *installation {
		i := prepareInstallation(t, path, append(settings, login...)...)
		i.Restart()
		i.job.Produce(t, 4<<20)
		i.check(t)
		i.awaitCopied(t)
		return i
	}
	successor := func(t *testing.T, of *installation, path string, command ...string) {
		next := prepareInstallation(t, path, login...)
		next.job.Records = of.job.Records
		next.command(t, command...)
		next.Restart()
		next.check(t)
	}

	t.Run("shared layout", func(t *testing.T) { filled(t, c.root+"/shared", "--korvet.storage.layout=shared") })
	t.Run("external catalog", func(t *testing.T) {
		filled(t, c.root+"/external", "--korvet.storage.remote.catalog.type=sql",
			"--korvet.storage.remote.catalog.uri=sqlite://"+filepath.Join(t.TempDir(), "catalog"))
	})
	t.Run("doctor and backup", func(t *testing.T) {
		i := filled(t, c.root+"/original")
		expectText(t, i.command(t, "doctor"), "an object was written, read, listed and deleted")
		i.command(t, "backup", "create", c.root+"/backups")
		expectText(t, c.run(t, "dfs -ls /korvet/backups"), "drwx------")
		successor(t, i, c.root+"/restored", "backup", "restore", c.root+"/backups")
	})
	t.Run("move and recovery", func(t *testing.T) {
		i := filled(t, "file://"+t.TempDir())
		i.command(t, "tables", "move", "--to", c.root+"/moved")
		i.Stop()
		i.command(t, "tables", "move", "--to", c.root+"/moved", "--finish")
		successor(t, i, c.root+"/moved", "recover")
	})
	t.Run("a keytab with only a SHA-2 key", func(t *testing.T) {
		sha2 := filepath.Join(t.TempDir(), "keytab")
		kdc.RotateToKeyType("korvet", sha2, "aes256-sha2")

		r := hdfsRig{c, openHDFS(t, c.root, objstore.HDFS{Keytab: sha2, Principal: "korvet", Attempts: 1})}
		must(t, r.put(t, "/sha2", "content"))
		r.expect(t, "/sha2", "content")
	})
	t.Run("wrong logins", func(t *testing.T) {
		failure := func(o objstore.HDFS) string {
			o.Attempts = 1
			return fmt.Sprint(objstore.Check(t.Context(), openHDFS(t, c.root, o), c.root))
		}
		expectText(t, failure(objstore.HDFS{}), "run kinit")
		expectText(t, failure(objstore.HDFS{ConfDir: hadoopSettings(t)}), "hadoop.security.authentication=kerberos")
		expectText(t, failure(objstore.HDFS{Keytab: kdc.AddPrincipals("other"), Principal: "other"}), "HDFS user other")

		kdc.RotateKeys("korvet", filepath.Join(t.TempDir(), "newer"))
		expectText(t, failure(objstore.HDFS{Keytab: keytab, Principal: "korvet"}), keytab)
	})
}

func expectText(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}
