package datadir

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

const (
	// stopLimit bounds a graceful stop, in which Redis flushes its append-only file, and may then rewrite it or save a
	// snapshot.
	stopLimit = 30 * time.Second
	// These limits keep a rewrite within the time after which a process is killed by default: 30 s in Kubernetes, 90 s
	// under systemd, and 10 s in Docker and Podman.
	stopRewriteLimit       = 20 * time.Second
	dockerStopRewriteLimit = 8 * time.Second
)

// StopChild stops the result of ChooseRedis, which may be nil.
func StopChild(child *redisproc.Process, log *slog.Logger) {
	if child == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), stopLimit)
	defer cancel()
	child.Stop(ctx)
	log.Info("stopped the child Redis", "dir", child.Dir())
}

// rewriteLimitAtStop returns how long a stop may spend on making the next start in a directory shorter.
func rewriteLimitAtStop(dir string, stoppedByDocker bool) time.Duration {
	switch {
	case strings.HasPrefix(filepath.Base(dir), temporaryPrefix): // It has no next start.
		return 0
	case stoppedByDocker:
		return dockerStopRewriteLimit
	}
	return stopRewriteLimit
}

// isStoppedByDocker reports whether this is the main process of a container outside Kubernetes, or the child of its init.
func isStoppedByDocker() bool {
	_, dockerErr := os.Stat("/.dockerenv")
	_, podmanErr := os.Stat("/run/.containerenv")
	inContainer := dockerErr == nil || podmanErr == nil
	isMain := os.Getpid() == 1 || (inContainer && os.Getppid() == 1)

	// korvet's image has an init of its own, which "docker run --init" puts below a second one.
	inImage := config.Sources{Env: os.Environ()}.InContainer()
	return (isMain || inImage) && os.Getenv("KUBERNETES_SERVICE_HOST") == ""
}
