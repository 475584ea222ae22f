package cli

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
)

func TestTheHealthCheckFollowsAServerWhoseFlagsItDoesNotKnow(t *testing.T) {
	t.Parallel()
	h := newHome(t)
	if code, _, stderr := h.run("healthcheck"); code != exitError || !strings.Contains(stderr, "no server responds") {
		t.Fatalf("without a server: exit %d, said %s", code, stderr)
	}

	redis := redistest.Start(t)
	redis.Kill()
	certificate, key := securitytest.NewCA(t).Issue("localhost")
	cmd := h.command("server", "--korvet.redis.uri="+redis.URI(), "--korvet.broker.host=127.0.0.1", "--korvet.broker.port="+freePort(t),
		"--korvet.http.host=127.0.0.1", "--korvet.http.port=0", "--korvet.http.tls", "--korvet.http.client-auth-required",
		"--korvet.http.cert-file="+certificate, "--korvet.http.key-file="+key, "--korvet.http.trust-cert-file="+certificate)
	cmd.Env = append(cmd.Env, config.ContainerVariable+"=true")
	server := h.startCommand(cmd)
	eventually(t, "a failure with its reason", server.out, func() bool {
		code, _, stderr := h.run("healthcheck")
		return code == exitError && strings.Contains(stderr, "Redis is unreachable")
	})

	redis.Restart()
	eventually(t, "a success", server.out, func() bool {
		code, out, _ := h.run("healthcheck")
		return code == exitOK && strings.HasPrefix(out, "ok\n")
	})
}
