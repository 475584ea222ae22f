package backend

import (
	"context"
	"net"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// probeTimeout bounds the check for a Redis at the default address.
const probeTimeout = 300 * time.Millisecond

// HoldsInstallation reports whether a Redis at the settings' host and port shows an installation to anyone. It waits for
// a server that is loading its data, and writes nothing.
func HoldsInstallation(ctx context.Context, r config.Redis) bool {
	reply := ping(ctx, r.Address())
	for strings.HasPrefix(reply, "-LOADING") && wait.Sleep(ctx, probeTimeout) {
		reply = ping(ctx, r.Address())
	}
	if !strings.HasPrefix(reply, "+PONG") {
		return false
	}

	r.Configured = true
	client, err := Client(r)
	if err != nil {
		return false
	}
	defer client.Close()

	found, err := metadata.ReadInstallation(ctx, client, r.Namespace)
	return err == nil && found.ClusterID != ""
}

// ping returns the start of the reply to PING, or "" if there is none.
func ping(ctx context.Context, address string) string {
	d := net.Dialer{Timeout: probeTimeout}
	c, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return ""
	}
	defer c.Close()

	_ = c.SetDeadline(time.Now().Add(probeTimeout)) // a failure shows below
	if _, err := c.Write([]byte("*1\r\n$4\r\nPING\r\n")); err != nil {
		return ""
	}

	reply := make([]byte, 64)
	n, _ := c.Read(reply)
	return string(reply[:n])
}
