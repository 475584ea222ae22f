package app

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config"
)

func TestUnconfinedQueriesNeedALocalUserOrASetting(t *testing.T) {
	const logins, enabled = "--korvet.broker.sasl.enabled=true ", "--korvet.sql.enabled="
	const catalog, allowed = "--korvet.storage.remote.catalog.", "<nil>"
	old := errors.New("an old kernel")

	for _, c := range []struct {
		flags      string
		unconfined error
		isLocal    bool
		want       string
	}{
		{logins, nil, false, allowed},
		{"", old, true, allowed},
		{"", old, false, "an old kernel"},
		{logins, old, true, "an old kernel"},
		{logins + enabled + "true", old, false, allowed},
		{enabled + "false", nil, true, "korvet.sql.enabled is false"},
		{catalog + "enabled=false " + enabled + "true", nil, true, "catalog.enabled is false"},
		{catalog + "serve-files=false", nil, true, "serve-files is false"},
		{catalog + "serve-files=false " + enabled + "true", nil, true, allowed},
	} {
		cfg, _, err := config.Load(config.Sources{NoFile: true, Flags: strings.Fields("--korvet.storage.remote.path=file:///t " + c.flags)})
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(checkSQLSettings(cfg, c.unconfined, c.isLocal)); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestTheStartSaysWhySQLIsOff(t *testing.T) {
	const logins, remote = "--korvet.broker.sasl.enabled=true ", "--korvet.allow-anonymous=true "
	const reason = `reason="an old kernel: if you trust the console's users, set korvet.sql.enabled=true"`
	old := errors.New("an old kernel")

	for _, c := range []struct {
		flags               string
		unconfined, missing error
		want                string // empty if nothing is logged
	}{
		{remote, nil, nil, ""},
		{"", old, nil, ""},
		{remote + "--korvet.sql.enabled=true", old, nil, ""},
		{remote, old, nil, `published ports" ` + reason},
		{logins, old, nil, `SQL is off" ` + reason},
		{"--korvet.sql.enabled=false", nil, nil, `SQL is off" reason="korvet.sql.enabled is false"`},
		{"", nil, errors.New("no DuckDB"), `SQL is off" reason="no DuckDB"`},
	} {
		cfg, _, err := config.Load(config.Sources{NoFile: true, Flags: strings.Fields("--korvet.storage.remote.path=file:///t " + c.flags)})
		if err != nil {
			t.Fatal(err)
		}

		var logged strings.Builder
		logWhySQLIsOff(slog.New(slog.NewTextHandler(&logged, nil)), cfg, c.unconfined, c.missing)
		got := logged.String()
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
