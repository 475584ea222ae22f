package config

import (
	"reflect"
	"strings"
	"testing"
)

func TestAnEphemeralServerListensOnLoopbackExceptInTheImage(t *testing.T) {
	for variable, want := range map[string]string{
		"HOME=/home":                 "127.0.0.1",
		ContainerVariable + "=true":  "0.0.0.0",
		ContainerVariable + "=false": "127.0.0.1",
	} {
		c, _, err := Load(Sources{NoFile: true, Ephemeral: t.TempDir(), Env: []string{variable}})
		if err != nil {
			t.Fatal(err)
		}
		if c.Broker.Host != want || c.HTTP.Host != want || c.CheckExposure() != nil {
			t.Errorf("with %s: hosts %s and %s, want %s", variable, c.Broker.Host, c.HTTP.Host, want)
		}
	}
}

func TestAnEphemeralServerIgnoresTheVariablesOfAnotherBroker(t *testing.T) {
	sources := Sources{NoFile: true, Ephemeral: t.TempDir()}
	want, _, err := Load(sources)
	if err != nil {
		t.Fatal(err)
	}

	for name, value := range map[string]string{
		"KORVET_BROKER_HOST":                           "0.0.0.0",
		"KORVET_HTTP_HOST":                             "0.0.0.0",
		"KORVET_BROKER_ADVERTISED_HOST":                "broker.example",
		"KORVET_BROKER_ADVERTISED_PORT":                "19092",
		"KORVET_REDIS_DATA_DIR":                        "/data",
		"KORVET_STORAGE_WORKER_SPILL_DIRECTORY":        "/data",
		"KORVET_STORAGE_REMOTE_USE_DATA_DIR":           "false",
		"KORVET_STORAGE_REMOTE_CATALOG_URI":            "http://catalog.example",
		"KORVET_STORAGE_REMOTE_CATALOG_VENDED_ENABLED": "true",
	} {
		var warning string
		sources.Warn = func(message string) { warning = message }
		sources.Env = []string{name + "=" + value}

		got, _, err := Load(sources)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s has changed the settings; error %v", name, err)
		}
		if !strings.HasPrefix(warning, name+" (environment) is ignored") {
			t.Errorf("%s: the warning is %q", name, warning)
		}
	}
}

func TestAnEphemeralServerInTheImageTakesAddressesFromVariables(t *testing.T) {
	env := []string{ContainerVariable + "=true", "KORVET_BROKER_ADVERTISED_HOST=kafka"}
	c, _, err := Load(Sources{NoFile: true, Ephemeral: t.TempDir(), Env: env})
	if err != nil {
		t.Fatal(err)
	}
	if c.Broker.AdvertisedHost != "kafka" {
		t.Errorf("the advertised host is %s, want kafka", c.Broker.AdvertisedHost)
	}
}
