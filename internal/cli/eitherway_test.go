package cli

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/korvet-io/korvet/internal/admin/doctor"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// await repeats a command until it succeeds and prints text.
func (s shell) await(line, text string) {
	s.t.Helper()
	var last output
	eventually(s.t, line+" to print "+text+":\n", &last, func() bool {
		code, out, stderr := s.run("", line)
		last.text.Reset()
		last.text.WriteString(out + stderr)
		return code == exitOK && strings.Contains(out, text)
	})
}

// verdicts returns the area, subject and level of the findings about an installation.
func verdicts(t *testing.T, encoded string) (list []string) {
	t.Helper()
	var findings []doctor.Finding
	if err := json.Unmarshal([]byte(encoded), &findings); err != nil {
		t.Fatal(err)
	}
	for _, f := range findings {
		if f.Area != "settings" && f.Area != "client" {
			list = append(list, fmt.Sprint(f.Check, f.Level))
		}
	}
	return list
}

func TestCommandsGiveTheSameResultsBothWays(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	redis, store := redistest.Start(t), t.TempDir()
	s, settings := startShell(t, "--korvet.redis.uri="+redis.URI(), "--korvet.storage.remote.path=file://"+store,
		"--korvet.storage.worker.tick-interval=100ms")
	asking, reading := " -b "+s.address, " "+strings.Join(settings, " ")
	s.expect("", "topics create city-trips --table json --config remote.storage.iceberg.target.lag.ms=1000", exitOK)
	s.expect(strings.Repeat(`{"city":"Rome"}`+"\n", 20), "produce city-trips", exitOK)
	s.await("tables verify city-trips", "20 rows read")
	s.await("tables rewrite city-trips", "rewrote 1 file")

	measured := regexp.MustCompile(`"(compress_us|decompress_us|redis_bytes)": [\d.]+|(?s)"recommended".*`)
	compare := func(line string, code int, pattern string) {
		t.Helper()
		asked := s.expect("", line+asking, code, pattern)
		read := s.expect("", line+reading, code, pattern)
		if measured.ReplaceAllString(asked, "$1") != measured.ReplaceAllString(read, "$1") {
			t.Errorf("%s: the broker gives\n%s\nbut the settings give\n%s", line, asked, read)
		}
	}
	compare("tables verify city-trips", exitOK, "0 problems")
	compare("tables verify city_trips --json", exitOK, `"rows": 20`)
	compare("tables verify missing", exitError, "no table or tiered topic named missing")
	compare("tables rewrite city_trips --json", exitOK, `"state": "done"`)
	compare("tables rewrite city-trips --cancel", exitOK, "no rewrite is running")
	compare("tables rewrite missing", exitError, "no topic with a table named missing")
	compare("topics stats city-trips --json", exitOK, `"redis_bytes"`)
	compare("upgrade --json", exitOK, `"dry_run": false`)
	compare("upgrade --dry-run", exitOK, "already")

	err := filepath.WalkDir(store, func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".parquet") {
			return os.Remove(path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	compare("tables verify city-trips --json", exitError, "the file is missing")

	asked := s.expect("", "doctor --json"+asking, exitError, "tables repair", "agrees with broker 0's", "connected to broker 0")
	read := s.expect("", "doctor --json"+reading, exitError, "tables repair", "agrees with this machine's")
	if !slices.Equal(verdicts(t, asked), verdicts(t, read)) {
		t.Errorf("the broker finds\n%s\nbut the settings give\n%s", asked, read)
	}
}

func TestBareCommandsAskTheProfilesBrokerOrElseUseItsSettings(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	h, laptop := newHome(t), newHome(t)
	kafka, http := freePort(t), freePort(t)
	redis := redistest.Start(t)
	settings := fmt.Sprintf("korvet:\n  redis.uri: %s\n  broker: {host: 127.0.0.1, port: %s}\n  http: {host: 127.0.0.1, port: %s}",
		redis.URI(), kafka, http)
	if err := os.WriteFile(filepath.Join(h.dir, config.DefaultFile), []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	server := h.start("server")
	server.says("serving Kafka clients")
	expect := func(h home, line string, wantCode int, texts ...string) {
		t.Helper()
		code, out, stderr := h.run(strings.Fields(line)...)
		lacks := func(text string) bool { return !strings.Contains(out+stderr, text) }
		if code != wantCode || slices.ContainsFunc(texts, lacks) {
			t.Errorf("%s: exit %d, want %d and %q:\n%s%s", line, code, wantCode, texts, out, stderr)
		}
	}

	for _, h := range []home{h, laptop} {
		expect(h, "profile create own -b 127.0.0.1:"+kafka+" --schema-registry http://127.0.0.1:"+http, exitOK)
		expect(h, "doctor", exitOK, "this broker has run the checks")
		expect(h, "upgrade", exitOK, "acting on cluster 127.0.0.1:"+kafka+" (profile own)")
	}
	expect(h, "upgrade --config korvet.yml", exitOK, "acting on Redis")
	expect(h, "upgrade --config korvet.yml --profile own", exitUsage, "not both")

	server.interrupt(syscall.SIGTERM)
	expect(h, "upgrade", exitOK, "using this machine's settings instead of the broker", "acting on Redis")
	expect(h, "upgrade --profile own", exitError, "no broker answers")
	expect(h, "doctor", exitError, "the checks ran on this machine", "checks passed", "no broker answers")
}

func TestDoctorSaysWhyABrokerWithoutRedisCannotServe(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	h, redis := newHome(t), redistest.Start(t)
	kafka, http := freePort(t), freePort(t)
	arguments := append(h.flags(kafka, http), "--korvet.redis.uri="+redis.URI())
	server := h.start(arguments...)
	server.says("serving Kafka clients")
	d := defaults{http: "http://127.0.0.1:" + http}
	expect := func(want string) {
		t.Helper()
		said, err := d.run(t, "doctor --timeout 2s -b 127.0.0.1:"+kafka)
		if err == nil || !regexp.MustCompile(want).MatchString(said) {
			t.Errorf("got the error %v, and want %q in:\n%s", err, want, said)
		}
	}

	redis.Kill()
	expect("error .*connect to Redis")

	server.interrupt(syscall.SIGKILL)
	server = h.start(arguments...)
	eventually(t, "the HTTP port:\n", server.out, func() bool {
		_, body := get(d.http + "/readyz")
		return strings.Contains(body, "Redis")
	})
	expect("(?s)are not checked.*the broker is not ready: [^:]*Redis")
}
