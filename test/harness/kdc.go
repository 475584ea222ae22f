package harness

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// KDC is an MIT Kerberos server on loopback. A principal may be given without the realm.
type KDC struct {
	Realm string
	Addr  string
	// Config is the path of a krb5.conf, which makes no DNS lookups.
	Config string

	t      testing.TB
	dir    string
	prefix string // where scripts/kerberos.sh has unpacked the programs
	proc   *process
}

const kerberosConfig = `[libdefaults]
  default_realm = {realm}
  default_ccache_name = FILE:{dir}/default-cache
  dns_lookup_kdc = false
  dns_lookup_realm = false
  dns_uri_lookup = false
  dns_canonicalize_hostname = false
  rdns = false
  qualify_shortname = ""
  udp_preference_limit = 1
[realms]
  {realm} = {
    kdc = {addr}
  }
`

// kdcConfig serves only TCP, because FreePort reserves a port by holding it for UDP.
const kdcConfig = `[kdcdefaults]
  kdc_listen = ""
  kdc_tcp_listen = {addr}
[realms]
  {realm} = {
    database_name = {dir}/database
    key_stash_file = {dir}/stash
  }
[dbmodules]
  db_module_dir = {modules}
[logging]
  kdc = STDERR
`

// StartKDC starts a KDC without principals, which ends with the test. The first call installs the programs.
func StartKDC(t testing.TB) *KDC {
	t.Helper()
	k := &KDC{Realm: "KORVET.TEST", Addr: loopback(redistest.FreePort(t)), t: t, dir: t.TempDir(), prefix: installKerberos(t)}
	k.Config = filepath.Join(k.dir, "krb5.conf")

	modules, _ := filepath.Glob(filepath.Join(k.prefix, "usr/lib/*/krb5/plugins/kdb"))
	if len(modules) == 0 {
		t.Fatalf("%s has no database module", k.prefix)
	}
	values := strings.NewReplacer("{realm}", k.Realm, "{addr}", k.Addr, "{dir}", k.dir, "{modules}", modules[0])
	for name, text := range map[string]string{"krb5.conf": kerberosConfig, "kdc.conf": kdcConfig} {
		if err := os.WriteFile(filepath.Join(k.dir, name), []byte(values.Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	k.run("usr/sbin/kdb5_util", "create", "-s", "-P", "master-password")
	k.proc = newProcess(t, "kdc", filepath.Join(k.prefix, "usr/sbin/krb5kdc"), []string{"-n"}, k.serverEnv())
	k.Restart()
	return k
}

func installKerberos(t testing.TB) (prefix string) {
	t.Helper()
	root, err := ModuleRoot()
	if err != nil {
		t.Fatal(err)
	}

	var problems bytes.Buffer
	cmd := exec.Command(filepath.Join(root, "scripts/kerberos.sh"))
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		MissingPrerequisite(t, "install MIT Kerberos: %v\n%s", err, &problems)
	}
	return strings.TrimSpace(string(out))
}

// Stop ends the KDC. Its principals are kept.
func (k *KDC) Stop() { k.proc.stop(k.t) }

// Restart starts a KDC that is not running.
func (k *KDC) Restart() {
	k.t.Helper()
	k.proc.start(k.t, func() error {
		conn, err := net.Dial("tcp", k.Addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// Env returns the variables that point korvet and MIT's library to the KDC. Java needs -Djava.security.krb5.conf.
func (k *KDC) Env() []string { return []string{"KRB5_CONFIG=" + k.Config} }

// AddPrincipals creates principals with random keys, and returns a new keytab that holds them all.
func (k *KDC) AddPrincipals(principals ...string) (keytab string) {
	k.t.Helper()
	keytab = filepath.Join(k.t.TempDir(), "keytab")
	for _, principal := range principals {
		k.Admin("addprinc", "-randkey", "+requires_preauth", principal)
		k.Admin("ktadd", "-norandkey", "-k", keytab, principal)
	}
	return keytab
}

// RotateKeys gives a principal keys of the next version, and appends them to a keytab, which need not exist.
func (k *KDC) RotateKeys(principal, keytab string) {
	k.t.Helper()
	k.Admin("ktadd", "-k", keytab, principal)
}

// RotateToKeyType is RotateKeys, but leaves the principal with keys of one type, such as "aes256-sha2".
func (k *KDC) RotateToKeyType(principal, keytab, keyType string) {
	k.t.Helper()
	k.Admin("ktadd", "-k", keytab, "-e", keyType+":normal", principal)
}

// Kinit logs a principal in, and writes or replaces the file of a ticket cache.
func (k *KDC) Kinit(principal, keytab, cache string, lifetime time.Duration) {
	k.t.Helper()
	k.run("usr/bin/kinit", "-k", "-t", keytab, "-c", "FILE:"+cache, "-l", fmt.Sprintf("%.0fs", lifetime.Seconds()), principal)
}

// Admin runs a command of kadmin, such as "modprinc", "-maxlife", "5s", "orders".
func (k *KDC) Admin(command ...string) {
	k.t.Helper()
	k.run("usr/sbin/kadmin.local", append([]string{"-p", "admin"}, command...)...)
}

func (k *KDC) serverEnv() []string {
	return append(k.Env(), "KRB5_KDC_PROFILE="+filepath.Join(k.dir, "kdc.conf"))
}

func (k *KDC) run(program string, args ...string) {
	k.t.Helper()
	cmd := exec.Command(filepath.Join(k.prefix, program), args...)
	cmd.Env = append(cmd.Environ(), k.serverEnv()...)

	out, err := cmd.CombinedOutput()
	if err != nil {
		k.t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}
