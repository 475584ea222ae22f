package config

import (
	"maps"
	"os"
	"strings"
	"testing"
)

func TestValuesIgnoreCaseAndPaddingButPasswordsDoNot(t *testing.T) {
	c, _, err := Load(Sources{NoFile: true, Env: []string{
		"KORVET_LOG_FORMAT=JSON\r", "KORVET_BROKER_PORT= 09093 ", "KORVET_REDIS_PASSWORD= Pw ",
		"KORVET_HTTP_PPROF=True ",
		"KORVET_TOPICS_0_NAME=Logs* ", "KORVET_TOPICS_0_COMPRESSION=LZ4",
		"KORVET_TOPICS_0_STORAGE_COMPRESSION_TYPE=ZSTD",
		"KORVET_TOPICS_0_RETENTION_TIME=PT1H", "KORVET_TOPICS_0_RETENTION_BYTES=1.5Gi",
	}})
	if err != nil {
		t.Fatal(err)
	}
	if c.Log.Format != "json" || c.Broker.Port != 9093 || c.Redis.Password != " Pw " || !c.HTTP.Pprof {
		t.Errorf("%+v", c)
	}
	want := map[string]string{
		"compression.type": "lz4", "storage.compression.type": "zstd", "retention.ms": "3600000",
		"retention.bytes": "1610612736",
	}
	if p := c.Topics[0]; p.Name != "Logs*" || !maps.Equal(p.Configs, want) {
		t.Errorf("%+v", p)
	}
}

func TestUnusableAddressesAreRefusedWithoutShowingPasswords(t *testing.T) {
	const sql = "storage.remote.catalog.type=sql storage.remote.catalog.uri="
	for settings, valid := range map[string]bool{
		"broker.advertised-host=PLAINTEXT://h:9092": false, "broker.advertised-host=${POD_IP}": false,
		"redis.host=h:6379":               false,
		"redis.uri=redis://u:12#Sesame@h": false, "redis.uri=u:Sesame@h": false, "redis.uri=redis://h:99999": false,
		"storage.remote.catalog.url=Sesame x.token=Sesame": false,
		sql + "oracle://u:Sesame@h":                        false, sql + "postgres://u:Sesame/x@h/db": false,
		sql + "mysql://u:Sesame@h:3306/db":                                   false,
		"storage.remote.catalog.type=rest storage.remote.catalog.uri=h:8181": false,
		sql + "mysql://u:a/b@tcp(h:3306)/db?tls=true":                        true, sql + "sqlite:///x.db": true,
		sql + "postgresql://u:p@h/db":                            true,
		sql + "sqlite://~/x.db":                                  false,
		"broker.advertised-host=fe80::1 redis.host=my_redis.svc": true,
	} {
		var flags []string
		for setting := range strings.FieldsSeq(settings) {
			flags = append(flags, "--korvet."+setting)
		}
		if _, _, err := Load(Sources{NoFile: true, Flags: flags}); (err == nil) != valid ||
			err != nil && strings.Contains(err.Error(), "Sesame") {
			t.Errorf("%s: %v", settings, err)
		}
	}
}

func TestUnreadFilesAndPlaceholdersAreReported(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("application.yml", []byte("korvet.namespace: shop\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	var warnings []string
	c, _, err := Load(Sources{Flags: []string{"--korvet.redis.password=x${PW}"}, Warn: func(w string) {
		warnings = append(warnings, w)
	}})
	if err != nil || c.Namespace != "korvet" || c.Redis.Password != "x${PW}" {
		t.Fatalf("%+v, %v", c, err)
	}
	if len(warnings) != 2 || !strings.HasPrefix(warnings[0], "application.yml is not read") ||
		!strings.Contains(warnings[1], "KORVET_REDIS_PASSWORD") {
		t.Errorf("%q", warnings)
	}
}

func TestYAMLErrorsNameTheirCause(t *testing.T) {
	for text, want := range map[string]string{
		"a:\n\tb: 1": "line 2 is indented with a tab", "a:\u00a01\nb: 2": "line 1 has a non-breaking space",
		"```\na: 1":                    "Markdown fence",
		"korvet.redis.password=Sesame": "not name=value",
	} {
		if _, problems := parseFile("f", []byte(text)); !strings.Contains(problems.Error(), want) ||
			strings.Contains(problems.Error(), "Sesame") {
			t.Errorf("%q: %v", text, problems)
		}
	}
}

func TestValuesThatAreProbablyMistypedAreReported(t *testing.T) {
	for flags, want := range map[string]string{
		"broker.acl.enabled|broker.super-users=User:a,b":        "comma",
		"broker.acl.enabled|broker.super-users=User: a, User:b": "",
		"redis.password=Sesame\u00a0":                           "space",
		"broker.stale-after=500":                                "500ms or 500s",
		"broker.stale-after=30s":                                "",
		"topics[0].name=a|topics[0].retention-time=30":          "means 30ms",
		"topics[0].name=a|topics[0].retention-bytes=10":         "counts bytes",
		"storage.remote.catalog.properties=a=b;token=Sesame":    "commas",
	} {
		got := ""
		sources := Sources{NoFile: true, Warn: func(warning string) { got += warning }}
		for flag := range strings.SplitSeq(flags, "|") {
			sources.Flags = append(sources.Flags, "--korvet."+flag)
		}
		_, _, err := Load(sources)
		if !strings.Contains(got, want) || (got == "") != (want == "") || strings.Contains(got, "Sesame") {
			t.Errorf("%s: got %q and %v, want %q", flags, got, err, want)
		}
	}
}

func TestValuesThatCannotTakeEffectAreRefused(t *testing.T) {
	for flag, want := range map[string]string{
		"broker.super-users=User:admin":        "needs korvet.broker.acl.enabled=true",
		"broker.sasl.kerberos.keytab-file=k":   "GSSAPI in sasl.mechanisms",
		"topics[0].name=a*,b*":                 "a pattern of its own",
		"redis.password=${Sesame}":             "KORVET_REDIS_PASSWORD",
		"broker.advertised-host=$(POD_NAME)":   "KORVET_BROKER_ADVERTISED_HOST",
		"storage.remote.path=s3://lake/${ENV}": "KORVET_STORAGE_REMOTE_PATH",
	} {
		_, _, err := Load(Sources{NoFile: true, Flags: []string{"--korvet." + flag}})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "Sesame") {
			t.Errorf("%s: got %v, want %q", flag, err, want)
		}
	}
}
