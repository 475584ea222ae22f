package setup

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/security/authority"
	"github.com/korvet-io/korvet/internal/security/securitytest"
)

var today = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func options(kind Kind, hosts ...string) Options {
	return Options{Kind: kind, Hosts: hosts, Records: DefaultRetention, Now: today}
}

// install returns the folder into which it has written an installation.
func install(t *testing.T, o Options) (string, *Plan) {
	t.Helper()
	plan, err := NewPlan(o)
	must(t, err)
	dir := t.TempDir()
	_, err = Target{Dir: dir}.Write(plan.Files)
	must(t, err)
	return dir, plan
}

func load(t *testing.T, folder string) *config.Config {
	t.Helper()
	c, _, err := config.Load(config.Sources{File: filepath.Join(folder, SettingsFile)})
	must(t, err)
	return c
}

// contents returns the files below a folder, by their relative paths.
func contents(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(filepath.Join(dir, path))
		files[path] = string(data)
		return err
	}))
	return files
}

func TestALaptopIsClosedToOtherMachinesAndHasTables(t *testing.T) {
	dir, _ := install(t, options(Laptop))
	c := load(t, dir)

	for _, host := range []string{c.Broker.Host, c.HTTP.Host, c.Postgres.Host} {
		if !config.IsLoopback(host) {
			t.Errorf("a port listens on %s", host)
		}
	}
	if !c.Redis.Child || c.Redis.DataDir != filepath.Join(dir, "data") || c.Postgres.Port != 5433 {
		t.Errorf("child %v in %s, PostgreSQL on %d", c.Redis.Child, c.Redis.DataDir, c.Postgres.Port)
	}
	if got := c.Topics[0].Configs; len(got) != 2 || got[topicconfig.ValueFormatName] != "auto" {
		t.Errorf("topics get %v", got)
	}
}

func TestEachMachineHasOnlyItsOwnKeys(t *testing.T) {
	o := options(Cluster, "a", "b.example.com", "10.0.0.3")
	o.Rows = Forever
	o.Settings = []Setting{
		{StoreSetting, "s3://bucket/korvet"}, {EndpointSetting, "http://a:1,http://b.example.com:1"},
		{KeyIDSetting, "the id"}, {SecretKeySetting, "the: #secret"},
	}
	dir, plan := install(t, o)
	all := contents(t, dir)

	for id, host := range o.Hosts {
		moved := filepath.Join(t.TempDir(), "elsewhere")
		must(t, os.Rename(filepath.Join(dir, host), moved))
		c := load(t, moved)
		if !c.IsPeer() || int(c.Broker.ID) != id || c.Broker.AdvertisedHost != host || len(c.OpenSettings()) > 0 {
			t.Errorf("%s is broker %d at %s, with %v", host, c.Broker.ID, c.Broker.AdvertisedHost, c.OpenSettings())
		}
		if c.Storage.Remote.S3.SecretAccessKey != "the: #secret" || c.Topics[0].Configs[topicconfig.TableRetention] != "-1" {
			t.Errorf("%s has %+v and %v", host, c.Storage.Remote.S3, c.Topics)
		}

		foreign := []string{plan.Password, all[authorityKeyFile], all[o.Hosts[(id+1)%3]+"/"+keyFile]}
		for path, content := range contents(t, moved) {
			if slices.ContainsFunc(foreign, func(secret string) bool { return strings.Contains(content, secret) }) {
				t.Errorf("%s of %s has another's secret", path, host)
			}
		}
		verifyCertificate(t, moved, host, today)
	}

	if settings := all["b.example.com/"+SettingsFile]; !strings.Contains(settings, "endpoint: http://b.example.com:1,http://a:1") {
		t.Errorf("b does not prefer its own endpoint:\n%s", settings)
	}
}

func verifyCertificate(t *testing.T, folder, host string, at time.Time) {
	t.Helper()
	authorities, err := parseAuthorities([]byte(contents(t, folder)[trustFile]))
	must(t, err)
	_, err = readCertificate(filepath.Join(folder, certificateFile), filepath.Join(folder, keyFile),
		[]string{host, "localhost"}, verifier{authorities: authorities, now: at})
	must(t, err)
}

func TestSecretsAreRandomAndPrivate(t *testing.T) {
	o := options(Server, "a")
	o.Settings = []Setting{{"korvet.storage.remote.catalog.uri", "postgres://ann:swordfish@db/catalog"}}
	dir, _ := install(t, o)
	otherDir, _ := install(t, options(Server, "a"))
	other := contents(t, otherDir)

	for path, content := range contents(t, dir) {
		info, err := os.Stat(filepath.Join(dir, path))
		must(t, err)
		isPublic := path == SettingsFile || strings.HasSuffix(path, ".pem")
		switch {
		case isPublic && (strings.Contains(content, "swordfish") || strings.Contains(content, "PRIVATE")):
			t.Errorf("%s has a secret", path)
		case !isPublic && (info.Mode() != 0o600 || content == other[path]):
			t.Errorf("%s has the mode %v, or is the same each time", path, info.Mode())
		}
	}
}

func TestNothingIsOverwritten(t *testing.T) {
	plan, err := NewPlan(options(Server, "a"))
	must(t, err)

	for _, taken := range plan.Files {
		dir := t.TempDir()
		path := filepath.Join(dir, taken.Path)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.Symlink(filepath.Join(dir, "missing"), path))

		_, err := Target{Dir: dir}.Write(plan.Files)
		entries, _ := os.ReadDir(dir)
		if err == nil || len(entries) != 1 {
			t.Errorf("with a link at %s: %v, and the folder has %v", taken.Path, err, entries)
		}
	}
}

func TestOnlyThePackagesUnusedSettingsMakeWay(t *testing.T) {
	dir, _ := install(t, options(Cluster, "a", "b", "c"))
	plan, err := ReadMachine(filepath.Join(dir, "b"), true)
	must(t, err)

	for name, c := range map[string]struct {
		settings string
		hasData  bool
		replaced bool
	}{"unused": {"packaged", false, true}, "edited": {"edited", false, false}, "started": {"packaged", true, false}} {
		root := t.TempDir()
		s := &Service{
			Dir: t.TempDir(), Template: filepath.Join(root, "template"), DataDir: filepath.Join(root, "data"),
			UID: os.Getuid(), GID: os.Getgid(),
		}
		must(t, os.WriteFile(s.Template, []byte("packaged"), 0o600))
		must(t, os.WriteFile(filepath.Join(s.Dir, SettingsFile), []byte(c.settings), 0o600))
		if c.hasData {
			must(t, os.Mkdir(s.DataDir, 0o700))
		}

		written, err := Target{Dir: s.Dir, Service: s}.Write(plan.Files)
		if (err == nil) != c.replaced {
			t.Fatalf("%s: %v", name, err)
		}
		if c.replaced {
			if got := load(t, s.Dir).Redis.DataDir; got != serviceDataDir {
				t.Errorf("the service keeps its data in %s", got)
			}
			must(t, written.Undo())
		}
		if got := contents(t, s.Dir); len(got) != 1 || got[SettingsFile] != c.settings {
			t.Errorf("%s: the folder is left with %v", name, got)
		}
	}
}

func TestRenewalKeepsTheKeysAndTheAuthority(t *testing.T) {
	dir, _ := install(t, options(Cluster, "a", "b", "c"))
	foreignDir, _ := install(t, options(Server, "other"))
	must(t, os.Rename(foreignDir, filepath.Join(dir, "other")))
	before := contents(t, dir)

	var warnings []string
	warn := func(message string) { warnings = append(warnings, message) }
	later := today.Add(authority.Lifetime - 24*time.Hour)
	renewed, err := Renew(dir, []string{"kafka.example.com"}, later, warn)
	must(t, err)
	if len(renewed) != 3 || len(warnings) != 1 || !strings.Contains(warnings[0], "another authority") {
		t.Errorf("renewed %v, with the warnings %q", renewed, warnings)
	}

	for path, content := range contents(t, dir) {
		isRenewed := strings.HasSuffix(path, certificateFile) && !strings.HasPrefix(path, "other/")
		if isRenewed == (content == before[path]) {
			t.Errorf("%s: changed is %v", path, !isRenewed)
		}
	}
	for _, host := range []string{"b", "kafka.example.com"} {
		verifyCertificate(t, filepath.Join(dir, "b"), host, later.AddDate(1, 0, 0))
	}

	renewed, err = Renew(dir, nil, today.AddDate(19, 0, 0), warn)
	must(t, err)
	if renewed[0].Expires.After(today.AddDate(20, 0, 0)) || !strings.Contains(warnings[1], "the authority expires") {
		t.Errorf("near the authority's end: %v, %q", renewed[0], warnings)
	}
}

func TestOwnCertificatesAreCheckedAsAClientWould(t *testing.T) {
	ca := securitytest.NewCA(t)
	certificate, key := ca.Issue("broker")
	_, otherKey := ca.Issue("other")
	own := func(host, key, trusted string) Options {
		o := options(Server, host)
		o.Now = time.Now()
		o.Certificates = OwnCertificates{Certificates: []string{certificate}, Keys: []string{key}, Authority: trusted}
		return o
	}

	dir, _ := install(t, own("localhost", key, ca.File))
	if got := load(t, dir).Broker.TLS; got.CertFile != certificate || got.KeyFile != key {
		t.Errorf("the server does not follow the user's files: %+v", got)
	}
	if _, err := Renew(dir, nil, today, func(string) {}); err == nil {
		t.Error("a certificate was renewed without an authority")
	}

	for want, o := range map[string]Options{
		"not kafka":      own("kafka", key, ca.File),
		"does not match": own("localhost", otherKey, ca.File),
		"--ca-file":      own("localhost", key, ""),
		"no certificate": own("localhost", key, key),
	} {
		if _, err := NewPlan(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestHostsAreThoseThatACertificateAndAFolderCanHave(t *testing.T) {
	for text, want := range map[string]string{
		" A.example.com., b;10.0.0.3 ": "a.example.com b 10.0.0.3", "[::1],b,c": "::1 b c",
		"a,b": "", "a,b,A": "", "a,b,admin": "", "a,b,..": "", "a,b,c/d": "", "a,b,c:9093": "", "a,b,0.0.0.0": "", "a,b,é": "",
		"a,b,kafka_1": "", "a,b,c-": "", "a,b,10.0.0.256": "", "a,b,c" + strings.Repeat(".c", 127): "",
	} {
		if got, _ := ParseMachines(text); strings.Join(got, " ") != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestRetentionsAreWrittenAsTheyWereMeant(t *testing.T) {
	for text, want := range map[string]string{
		"365d": "365d", " Forever ": "-1", "-1": "-1", "36 hours": "36h", "1h30m": "1h30m0s", "6m": "", "30": "", "0": "", "1y": "365d",
	} {
		r, err := ParseRetention(text)
		if (err != nil) != (want == "") || (err == nil && r.Setting() != want) {
			t.Errorf("%q: got %s (%v), want %q", text, r.Setting(), err, want)
		}
	}
}

func FuzzASettingIsReadAsItWasWritten(f *testing.F) {
	for _, value := range []string{"", "null", "~", "a: b", "#", "a #b", "*", "-1", "s3://a/b", "a:", "'", "\"", "a\nb: c", "[::1]:1", "é\x7f"} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		if !utf8.ValidString(value) {
			return
		}

		d := &document{}
		d.add("A comment.", "name", value)
		var got struct{ Korvet map[string]yaml.Node }
		must(t, yaml.NewDecoder(bytes.NewReader(d.encode())).Decode(&got))
		if node := got.Korvet["name"]; len(got.Korvet) != 1 || node.Value != value || node.Tag == "!!null" {
			t.Errorf("%q is read as %v", value, got)
		}
	})
}
