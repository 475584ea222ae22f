package app

import (
	"errors"
	"fmt"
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
