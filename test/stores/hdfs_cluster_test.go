package stores

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/test/harness"
)

// miniCluster is a running hadoop/Cluster.java. Its directory /korvet belongs to the user korvet. Its methods start and
// answer also serve hive/Metastore.java.
type miniCluster struct {
	root string // the location of /korvet
	dir  string // holds the clients' settings

	process *os.Process
	input   io.Writer
	output  *bufio.Scanner
}

// startHDFS also points the test's environment to the cluster. Blocks are small, so that files have several.
func startHDFS(t *testing.T, nameNodes, dataNodes int, settings ...string) *miniCluster {
	if testing.Short() {
		t.Skip("needs Hadoop")
	}

	c := &miniCluster{dir: t.TempDir()}
	source, err := filepath.Abs("hadoop/Cluster.java")
	must(t, err)
	cmd := exec.Command("java", append([]string{
		"-Xmx768m", "-XX:TieredStopAtLevel=1", "--add-opens=java.base/java.lang=ALL-UNNAMED", "-Djava.io.tmpdir=" + c.dir,
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-Djava.security.krb5.conf=" + os.Getenv("KRB5_CONFIG"),
		"-cp", filepath.Join(harness.Store(t, "hadoop"), "*"), source,
		c.dir, fmt.Sprint(nameNodes), fmt.Sprint(dataNodes), "dfs.blocksize=4m",
	}, settings...)...)
	c.start(t, cmd)

	c.root = c.answer(t) + "/korvet"
	c.run(t, "dfs -mkdir /korvet", "dfs -chown korvet /korvet")
	t.Setenv("HADOOP_CONF_DIR", c.dir)
	t.Setenv("HADOOP_USER_NAME", "korvet")
	return c
}

func (c *miniCluster) start(t *testing.T, cmd *exec.Cmd) {
	var log strings.Builder
	cmd.Stderr = &log
	cmd.Dir = c.dir
	cmd.SysProcAttr = harness.EndWithParent()

	output, err := cmd.StdoutPipe()
	must(t, err)
	c.output = bufio.NewScanner(output)
	c.input, err = cmd.StdinPipe()
	must(t, err)
	must(t, cmd.Start())
	c.process = cmd.Process

	t.Cleanup(func() {
		_ = c.process.Kill() // It may have ended already.
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("Hadoop's log ends with:\n%s", log.String()[max(0, log.Len()-3000):])
		}
	})
}

// startSecureHDFS starts a cluster with Kerberos and one level of protection, and logs the user korvet in with kinit.
func startSecureHDFS(t *testing.T, nameNodes int, protection string, more ...string) (_ *miniCluster, _ *harness.KDC, keytab string) {
	if testing.Short() {
		t.Skip("needs Hadoop and a KDC")
	}

	kdc := harness.StartKDC(t)
	t.Setenv("KRB5_CONFIG", kdc.Config)
	servers := kdc.AddPrincipals("hdfs/localhost", "HTTP/localhost")
	principal := "hdfs/localhost@" + kdc.Realm
	c := startHDFS(t, nameNodes, 1, append(more, "hadoop.security.authentication=kerberos", "dfs.block.access.token.enable=true",
		"dfs.namenode.kerberos.principal="+principal, "dfs.namenode.keytab.file="+servers,
		"dfs.datanode.kerberos.principal="+principal, "dfs.datanode.keytab.file="+servers,
		"dfs.web.authentication.kerberos.principal=HTTP/localhost@"+kdc.Realm, "ignore.secure.ports.for.testing=true",
		"hadoop.rpc.protection="+protection+",authentication", "dfs.data.transfer.protection="+protection)...)

	keytab = kdc.AddPrincipals("korvet")
	cache := filepath.Join(c.dir, "tickets")
	kdc.Kinit("korvet", keytab, cache, time.Hour)
	t.Setenv("KRB5CCNAME", cache)
	return c, kdc, keytab
}

// run returns the last line that the last command prints.
func (c *miniCluster) run(t *testing.T, commands ...string) (line string) {
	t.Helper()
	for _, command := range commands {
		_, err := fmt.Fprintln(c.input, command)
		must(t, err)
		line = c.answer(t)
	}
	return line
}

func (c *miniCluster) answer(t *testing.T) (line string) {
	t.Helper()
	watchdog := time.AfterFunc(patience, func() { _ = c.process.Kill() })
	defer watchdog.Stop()

	for c.output.Scan() {
		if c.output.Text() == "done" {
			return line
		}
		line = c.output.Text()
	}
	t.Fatal("Hadoop has ended")
	return ""
}

func openHDFS(t *testing.T, location string, o objstore.HDFS) objstore.Store {
	t.Helper()
	store, err := objstore.Open(t.Context(), location, objstore.S3{HDFS: o})
	must(t, err)
	return store
}

// output runs a program with further variables.
func output(t *testing.T, env []string, program string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Dir = t.TempDir()
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}
