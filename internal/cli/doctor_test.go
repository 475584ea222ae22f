package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/admin/doctor"
	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/redis/redischeck"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
)

func expectDoctor(t *testing.T, settings []string, more string, code int, patterns ...string) string {
	t.Helper()
	return shell{t: t}.expect("", "doctor "+strings.Join(settings, " ")+" "+more, code, patterns...)
}

func TestDoctorFindsFaultsAndGivesFixes(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	redis := redistest.Start(t)
	base := []string{"--korvet.redis.uri=" + redis.URI(), "--korvet.storage.remote.path=file://" + t.TempDir()}
	expectDoctor(t, base, "", exitOK, "no broker is running")
	expectDoctor(t, base, "--korvet.storage.remote.catalog.type=sql --korvet.storage.remote.catalog.uri=sqlite://"+
		t.TempDir()+"/typo.db", exitOK, "typo.db does not exist")
	s, settings := startShell(t, base...)
	expectDoctor(t, settings, "", exitOK, "clock agrees", "can write", "broker 0 is reachable", "the broker is ready",
		"the catalog responds")
	expectDoctor(t, settings, "--korvet.broker.host=0.0.0.0", exitOK, "advertises a loopback address")
	s.expect("", "doctor", exitOK, "connected to broker 0")
	metricsURL := "http://127.0.0.1:" + strings.TrimPrefix(settings[3], "--korvet.http.port=") + "/metrics"
	if code, metrics := get(metricsURL); code != http.StatusOK || strings.Contains(metrics, "INVALID_REQUEST") {
		t.Errorf("status %d, or the broker counted the probes as failures", code)
	}

	foreign, _ := startShell(t, base[0], "--korvet.namespace=other")
	closed := "127.0.0.1:" + freePort(t)
	for id, address := range map[int]string{1: closed, 3: foreign.address} {
		_, port, _ := strings.Cut(address, ":")
		startShell(t, base[0], base[1], fmt.Sprint("--korvet.broker.id=", id), "--korvet.broker.advertised-port="+port)
	}

	// A broker does not register with another's address, so the test writes the entry.
	host, port, _ := strings.Cut(s.address, ":")
	redis.Do("HSET", "korvet:broker:nodes", "2", fmt.Sprintf(
		`{"id":2,"boot":"ffffffff-ffff-7fff-bfff-ffffffffffff","host":%q,"port":%s,"seen":%d}`,
		host, port, time.Now().Add(time.Hour).UnixMilli()))
	redis.Do("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
	out := expectDoctor(t, settings, "--json --korvet.storage.remote.catalog.type=rest "+
		"--korvet.storage.remote.catalog.uri=http://"+closed, exitError,
		"noeviction", "broker 1 .*does not respond", "brokers 0 and 2 advertise the same", "broker 3 .*another cluster",
		"catalog is running")
	var findings []doctor.Finding
	if err := json.Unmarshal([]byte(out), &findings); err != nil {
		t.Fatal(err)
	}
	for _, f := range findings {
		if (f.Fix == "") != (f.Level == redischeck.OK) {
			t.Errorf("only problems have a fix, and all do: %+v", f)
		}
	}
	if out := expectDoctor(t, base, "--redis-uri redis://u:hunter2@"+closed, exitError, "connect to Redis",
		"can write"); strings.Contains(out, "hunter2") {
		t.Errorf("the password is shown: %s", out)
	}
}

func TestDoctorWithClusterAndSentinel(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	cluster := redistest.StartShards(t, redistest.Spec{Shards: 3})
	sentinel := redistest.StartSentinel(t, redistest.Spec{Replicas: 1})
	expectDoctor(t, sentinel.Settings(), "--korvet.redis.sentinel.nodes="+sentinel.Nodes()[0]+",127.0.0.1:"+freePort(t),
		exitOK, "it reports the primary", "warning .*needs a majority")
	for primaries, redis := range map[int][]string{3: cluster.Settings(), 1: sentinel.Settings()} {
		_, settings := startShell(t, redis...)
		out := expectDoctor(t, settings, "", exitOK, "broker 0 is reachable")
		if strings.Count(out, "checks passed") != primaries || strings.Count(out, "clock agrees") != primaries+1 {
			t.Errorf("want %d primaries:\n%s", primaries, out)
		}
	}
	cluster.Primaries()[1].Kill()
	expectDoctor(t, cluster.Settings(), "--timeout 2s", exitError, "it does not respond")
}

func TestDoctorWithTLSAndSASL(t *testing.T) {
	t.Parallel()
	ca, redis, password := securitytest.NewCA(t), "--korvet.redis.uri="+redistest.Start(t).URI(),
		securitytest.WriteFile(t, "a-long-password")
	cert, key := ca.Issue("broker")
	shell{t: t}.expect("", "users create admin --password-file "+password+" "+redis, exitOK)
	const mutual = "--korvet.broker.listeners[0]."
	s, settings := startShell(t, redis, "--korvet.storage.remote.path=file://"+t.TempDir(), "--korvet.http.tls",
		"--korvet.broker.tls", "--korvet.broker.cert-file="+cert, "--korvet.broker.key-file="+key,
		"--korvet.broker.sasl.enabled",
		mutual+"name=mutual", mutual+"port="+freePort(t), mutual+"trust-cert-file="+ca.File,
		mutual+"client-auth-required=true")
	expectDoctor(t, settings, "", exitOK, "(?s)is reachable.*is reachable", "its certificate", "the broker is ready",
		"requires a login")
	expectDoctor(t, settings[:5], "", exitOK, "(?s)is reachable.*is reachable") // without the security settings
	login := "--tls-ca-file " + ca.File + " --sasl-password-file " + password + " --sasl-username "
	expectDoctor(t, settings, login+"admin", exitOK, "connected to broker 0")
	expectDoctor(t, settings, login+"nobody", exitError, "SASL_AUTHENTICATION_FAILED")
	s.expect("", "topics list --tls", exitError, "--tls-ca-file")
	s.expect("", "topics list --tls-ca-file "+ca.File, exitError, "--sasl")
	s.expect("", "topics list", exitError, "--tls")
}

func TestDoctorProbesS3(t *testing.T) {
	t.Parallel()
	s3 := storetest.Start(t)
	check, options := doctor.Check{Subject: s3.Location()}, s3.Options(s3.Endpoint)
	store, findings := check.Store(t.Context(), options)
	if len(findings) != 2 || findings[0].Level != redischeck.OK || findings[1].Level != redischeck.OK {
		t.Fatalf("%+v", findings)
	}
	if err := store.List(t.Context(), s3.Location()+"/",
		func(o objstore.Object) error { return errors.New(o.Location) }); err != nil {
		t.Errorf("left behind: %v", err)
	}
	options.AccessKeyID, options.SecretAccessKey = storetest.ReaderKeyID, storetest.ReaderSecret
	if _, findings = check.Store(t.Context(), options); !strings.Contains(findings[0].Fix, "credentials") {
		t.Errorf("read-only credentials: %+v", findings)
	}
}

func TestDoctorComparesClocks(t *testing.T) {
	for skew, want := range map[time.Duration]string{0: "ok.*agrees", 40 * time.Second: "warning.*ahead",
		-time.Hour: "error.*behind.*NTP"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(endpoint.ClusterHeader, "ours")
			w.Header().Set("Date", time.Now().Add(skew).UTC().Format(http.TimeFormat))
		}))
		findings := doctor.Check{Subject: server.URL}.HTTP(t.Context(), endpoint.Identity{Cluster: "ours"}, false)
		server.Close()
		if !regexp.MustCompile(want).MatchString(fmt.Sprint(findings[1:])) {
			t.Errorf("skew %v: %v", skew, findings)
		}
	}
}
