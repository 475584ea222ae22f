package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyLoginsOrTheSettingOpenAPortToOtherMachines(t *testing.T) {
	const (
		local, open = "localhost localhost localhost", "0.0.0.0 0.0.0.0 0.0.0.0"
		logins      = "broker.sasl.enabled=true "
		inside      = "broker.listeners[0].name=inside broker.listeners[0].port=1 broker.listeners[0].sasl.enabled=false "
		peers       = "peers=a,b,c peer-secret-file=secret "
	)
	for _, c := range []struct {
		flags       string
		inContainer bool
		hosts       string // of Kafka, HTTP, PostgreSQL and the additional listeners
		refused     string
	}{
		{flags: "", hosts: local},
		{flags: "broker.advertised-host=127.0.0.1", hosts: local},
		{flags: logins, hosts: open},
		{flags: "allow-anonymous=true", hosts: open},
		{flags: "allow-anonymous=true http.host=127.0.0.1", hosts: "0.0.0.0 127.0.0.1 127.0.0.1"},
		{flags: "broker.host=0.0.0.0", refused: "Kafka"},
		{flags: "broker.advertised-host=a", refused: "Kafka"},
		{flags: "broker.advertised-host=proxy broker.host=127.0.0.1", hosts: "127.0.0.1 localhost localhost"},
		{flags: "http.host=192.0.2.1", refused: "HTTP"},
		{flags: "postgres.host=:: postgres.port=5433", refused: "PostgreSQL"},
		{flags: peers, refused: "Kafka"},
		{flags: peers + logins, hosts: open},

		{flags: logins + inside, hosts: open + " localhost"},
		{flags: logins + inside + "broker.listeners[0].advertised-host=a", refused: "Kafka"},
		{flags: logins + inside + "broker.host=192.0.2.1", refused: "Kafka"},
		{flags: logins + inside + "allow-anonymous=true", hosts: open + " 0.0.0.0"},

		{inContainer: true, refused: "Kafka"},
		{inContainer: true, flags: logins, hosts: open},
		{inContainer: true, flags: "broker.enabled=false", hosts: "0.0.0.0 localhost localhost"},
		{flags: "broker.enabled=false http.host=0.0.0.0", refused: "HTTP"},
	} {
		sources := Sources{NoFile: true}
		for flag := range strings.FieldsSeq(c.flags) {
			sources.Flags = append(sources.Flags, "--korvet."+flag)
		}
		if c.inContainer {
			sources.Env = []string{ContainerVariable + "=true"}
		}
		cfg, _, err := Load(sources)
		if err != nil {
			t.Fatalf("%s: %v", c.flags, err)
		}

		hosts := []string{cfg.Broker.Host, cfg.HTTP.Host, cfg.Postgres.Host}
		for _, l := range cfg.Broker.ExtraListeners {
			hosts = append(hosts, l.Host)
		}
		switch err := cfg.CheckExposure(); {
		case c.refused == "" && (err != nil || strings.Join(hosts, " ") != c.hosts):
			t.Errorf("%+v: listens on %v, with the error %v", c, hosts, err)
		case c.refused != "" && (err == nil || !strings.HasPrefix(err.Error(), "the "+c.refused+" port")):
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestTheAllowedHostsCanBeSetAsTheConsoles(t *testing.T) {
	file := filepath.Join(t.TempDir(), "korvet.yml")
	if err := os.WriteFile(file, []byte("korvet: {console: {allowed-hosts: a}}"), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, sources := range []Sources{
		{File: file},
		{NoFile: true, Env: []string{"KORVET_CONSOLE_ALLOWED_HOSTS=a"}},
		{NoFile: true, Flags: []string{"--korvet.console.allowed-hosts=a"}},
	} {
		c, _, err := Load(sources)
		if err != nil || c.HTTP.AllowedHosts != "a" {
			t.Errorf("%+v does not set the HTTP port's hosts: %v", sources, err)
		}
	}
}
