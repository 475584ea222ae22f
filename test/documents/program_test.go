package documents

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func freePort(t *testing.T) string { return strconv.Itoa(redistest.FreePort(t)) }

// ports are those of one machine, which shares the loopback interface with the others.
type ports struct{ kafka, http, peer, redis string }

func freePorts(t *testing.T) ports {
	return ports{kafka: freePort(t), http: freePort(t), peer: freePort(t), redis: freePort(t)}
}

func (p ports) variables() []string {
	return []string{
		"KORVET_BROKER_HOST=127.0.0.1", "KORVET_BROKER_PORT=" + p.kafka,
		"KORVET_HTTP_HOST=127.0.0.1", "KORVET_HTTP_PORT=" + p.http,
		"KORVET_REDIS_CHILD=true", "KORVET_REDIS_PORT=" + p.redis,
		"KORVET_POSTGRES_PORT=0",
	}
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}
