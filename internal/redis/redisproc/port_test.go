package redisproc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

func TestATakenPortIsRecognized(t *testing.T) {
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()

	for holder, port := range map[string]int{
		"another Redis":   start(t, t.TempDir()).port,
		"another program": web.Listener.Addr().(*net.TCPAddr).Port,
	} {
		o := options(t.TempDir())
		o.Port = port
		if _, err := Start(t.Context(), o); !errors.Is(err, errPortTaken) {
			t.Errorf("%s: got %v", holder, err)
		}
	}
}

// takenOnce is a script that fails like a server whose port is taken, and runs the real server from then on.
const takenOnce = `#!/bin/sh
mkdir "$0.tried" || exec '%s' "$@"
echo "Could not create server TCP listening socket 127.0.0.1:$2: bind: Address already in use"
exit 1
`

func TestStartTriesAgainIfThePortWasTakenForAMoment(t *testing.T) {
	o := options(t.TempDir())
	server, err := o.Binary(t.Context())
	must(t, err)
	wrapper := filepath.Join(t.TempDir(), "redis-server")
	must(t, os.WriteFile(wrapper, fmt.Appendf(nil, takenOnce, server), 0o700))
	o.Binary = func(context.Context) (string, error) { return wrapper, nil }

	if got := do(t, startWith(t, o), "PING"); got != "PONG" {
		t.Errorf("got %q", got)
	}
}
