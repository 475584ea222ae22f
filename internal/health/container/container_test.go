package container

import (
	"strings"
	"testing"
)

func TestOnlyKorvetsOtherCommandsNeedNoServer(t *testing.T) {
	for commandLine, want := range map[string]bool{
		"tini -s -- korvet server":                              false,
		"tini -s -- korvet --korvet.http.port=1 worker":         false,
		"/bin/sh /start.sh":                                     false,
		"tini -s -- korvet migrate mirror --bootstrap-server a": true,
		"/sbin/docker-init -- /usr/bin/korvet consume orders":   true,
	} {
		if got := isOtherCommand(strings.Fields(commandLine)); got != want {
			t.Errorf("%s: got %v, want %v", commandLine, got, want)
		}
	}
}
