package settings

import (
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/cli/demo"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/security/securitytest"
)

func TestTheServiceSettingsApplyUnlessAnotherInstallationIsNamed(t *testing.T) {
	t.Setenv("XDG_DATA_HOME", t.TempDir()) // no child Redis runs there
	service := securitytest.WriteFile(t, "korvet.redis.password: secret")
	for name, c := range map[string]struct {
		flags    Flags
		env      process.Env
		password string
	}{
		"nothing": {password: "secret"},
		"other settings": {env: process.Env{Vars: []string{"KORVET_BROKER_ID=2"},
			Settings: []string{"--korvet.redis.timeout=5s"}}, password: "secret"},
		"--config":    {flags: Flags{File: securitytest.WriteFile(t, "korvet.namespace: other")}},
		"--redis-uri": {flags: Flags{uri: "redis://other"}},
		"both":        {flags: Flags{File: service, uri: "redis://other"}, password: "secret"},
		"a variable":  {env: process.Env{Vars: []string{"KORVET_REDIS_HOST=other"}}},
		"a store":     {env: process.Env{Settings: []string{"--korvet.storage.remote.path=s3://other"}}},
	} {
		c.env.ServiceFile, c.env.Err = service, io.Discard
		if got, err := c.flags.Load(&c.env); err != nil {
			t.Errorf("%s: %v", name, err)
		} else if got.Redis.Password != c.password {
			t.Errorf("%s: password %q, want %q", name, got.Redis.Password, c.password)
		}
	}
	var stderr strings.Builder
	if _, err := new(Flags).Load(&process.Env{ServiceFile: t.TempDir(), Err: &stderr}); err != nil ||
		!strings.Contains(stderr.String(), "sudo -u korvet") {
		t.Errorf("an unreadable file: %v, %s", err, &stderr)
	}
}

func TestAServiceAndAUsersBrokerRequireAChoice(t *testing.T) {
	t.Setenv("XDG_DATA_HOME", t.TempDir())
	dir, _ := redisproc.DefaultDir("server")
	child, err := redisproc.Start(t.Context(),
		redisproc.Options{Dir: dir, Binary: redisproc.System(io.Discard).Ensure, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer child.Stop(t.Context())
	_, err = new(Flags).Load(&process.Env{ServiceFile: securitytest.WriteFile(t, "korvet.namespace: service"),
		Err: io.Discard})
	if err == nil || !strings.Contains(err.Error(), "--redis-uri redis://"+child.Addr()) {
		t.Errorf("got %v, want an error that names the child Redis", err)
	}
}

func TestCommandsUseTheDemoOnlyForLackOfAnotherCluster(t *testing.T) {
	t.Setenv("XDG_DATA_HOME", t.TempDir())
	dir, _ := demo.DefaultDir()
	child, err := redisproc.Start(t.Context(),
		redisproc.Options{Dir: dir, Binary: redisproc.System(io.Discard).Ensure, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer child.Stop(t.Context())

	c := config.Defaults()
	usesDemo := func(vars ...string) bool {
		return new(Flags).OrDemo(&process.Env{Vars: vars, Err: io.Discard}, c).Redis.URI == "redis://"+child.Addr()
	}

	if !usesDemo() {
		t.Error("the demo is not used")
	}
	if usesDemo(config.BootstrapVariable + "=broker.example:9092") {
		t.Error("the demo replaces a named cluster")
	}
}
