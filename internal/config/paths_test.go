package config

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// effective returns the value that a setting takes, or "" if it is refused.
func effective(name, text string) string {
	_, values, err := Load(Sources{NoFile: true, Flags: []string{"--korvet." + name + "=" + text}})
	if err != nil {
		return ""
	}
	value, _ := values.lookup("korvet." + name)
	return value.Text
}

func TestHostSettingsTakeOneBareHost(t *testing.T) {
	for _, name := range []string{"broker.host", "broker.advertised-host", "http.host", "redis.host"} {
		for text, want := range map[string]string{
			"[::1]": "::1", " [::1] ": "::1", "[fe80::1%eth0]": "fe80::1%eth0", " Kafka ": "Kafka",
			"[::1]:9092": "", "[fe80::1%eth0]:9092": "", "h:9092": "", "tcp://h": "", "h/": "", "[h]": "",
		} {
			if got := effective(name, text); got != want {
				t.Errorf("%s=%s: got %q, want %q", name, text, got, want)
			}
		}
	}

	for text, want := range map[string]string{"[::1]": "::1", "[::]": "localhost", "::%lo": "localhost"} {
		c := loadWithin(t, 0, "broker.listeners[0].name=a broker.listeners[0].port=1 broker.listeners[0].host="+text)
		if got := c.Broker.ExtraListeners[0].AdvertisedHost; got != want {
			t.Errorf("a listener on %s advertises %s, want %s", text, got, want)
		}
	}

	if got := (HTTP{AllowedHosts: "https://a/topics, b:1"}).Hosts(); !slices.Equal(got, []string{"a", "b:1"}) {
		t.Errorf("the console allows %q", got)
	}
}

func TestPathSettingsMeanWhatWasMeantOrAreRefused(t *testing.T) {
	t.Setenv("HOME", "/home/ann")
	for _, c := range [][3]string{
		{"redis.data-dir", "~/x", "/home/ann/x"},
		{"redis.data-dir", "file://x/y", ""},
		{"storage.worker.spill.directory", "file:///a%20b ", "/a b"},
		{"broker.cert-file", "~/c.pem", "/home/ann/c.pem"},
		{"storage.remote.path", "File:///no/Tier ", "file:///no/Tier"},
		{"storage.remote.path", "file:/no/tier/", "file:/no/tier/"},
		{"storage.remote.path", "file:///~/tier", ""},
		{"storage.remote.path", "S3://b/Tier", "s3://b/Tier"},
		{"storage.remote.path", "s3://minio:9000/bucket", ""},
		{"storage.remote.s3.endpoint", "http://minio:9000/ ", "http://minio:9000/"},
		{"redis.uri", "redis+unix://run/redis.sock", ""},
	} {
		if got := effective(c[0], c[1]); got != c[2] {
			t.Errorf("%s=%s: got %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

func TestDataUnderALiteralPathIsStillFound(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	for _, name := range []string{"~/data", "tier "} {
		if err := os.MkdirAll(name, 0o700); err != nil {
			t.Fatal(err)
		}
	}

	tier := "file://" + dir + "/tier "
	warnings := ""
	c, _, err := Load(Sources{
		Flags: []string{"--korvet.redis.data-dir=~/data", "--korvet.storage.remote.path=" + tier},
		Warn:  func(warning string) { warnings += warning },
	})
	if err != nil {
		t.Fatal(err)
	}
	if c.Redis.DataDir != "~/data" || c.Storage.Remote.Path != tier || !strings.Contains(warnings, "literally") {
		t.Errorf("data in %q, tables in %q, warnings: %s", c.Redis.DataDir, c.Storage.Remote.Path, warnings)
	}
}

func TestOnlyAFileThatAsksHasPathsRelativeToItself(t *testing.T) {
	dir := t.TempDir()
	for relative, want := range map[string]string{"true": dir + "/data", "false": "data"} {
		text := "korvet:\n  redis.data-dir: data\n  sql.spill-dir: /spill\n  relative-to-file: " + relative
		if err := os.WriteFile(dir+"/korvet.yml", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}

		c, _, err := Load(Sources{File: dir + "/korvet.yml", Flags: []string{"--korvet.sql.duckdb-dir=duckdb"}})
		if err != nil || c.Redis.DataDir != want || c.SQL.SpillDir != "/spill" || c.SQL.DuckDBDir != "duckdb" {
			t.Errorf("with %s: %v, %+v", relative, err, c)
		}
	}
}
