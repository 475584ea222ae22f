package direct

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
)

// memberDialTimeout bounds the attempt to connect to a member's peer port.
const memberDialTimeout = 2 * time.Second

var errOtherCluster = errors.New("the settings lead to the Redis of another cluster")

// stopProbe finds the processes that may still write to a store.
type stopProbe struct {
	cfg    *config.Config
	source movestate.Place
	// assumeStopped takes a cluster that cannot be reached for stopped. It ends once a process was seen.
	assumeStopped bool
}

// running implements tiermove.Mover.Running.
func (p *stopProbe) running(ctx context.Context) (running string, err error) {
	switch dir := p.dataDir(); {
	case p.cfg.Redis.Peers.Enabled():
		running, err = runningMembers(ctx, p.cfg.Redis.Peers.Addresses())
	case dir != "":
		running, err = p.runningOnChild(ctx, dir)
	default:
		running, err = p.registered(ctx, p.cfg)
	}

	p.assumeStopped = p.assumeStopped && running == ""
	switch {
	case errors.Is(err, errOtherCluster):
		return "", err
	case err != nil && !p.assumeStopped:
		return "", fmt.Errorf("cannot tell whether the cluster has stopped: %w: give the brokers' settings, "+
			"or stop all processes first and give --assume-stopped", err)
	}
	return running, nil
}

// dataDir returns the directory of the child Redis that a broker with these settings has used, or "".
func (p *stopProbe) dataDir() string {
	dir, err := datadir.Dir(p.cfg)
	if err != nil || !p.cfg.Redis.Child || !redisproc.WasUsed(dir) {
		return ""
	}
	return dir
}

func (p *stopProbe) runningOnChild(ctx context.Context, dir string) (string, error) {
	if redisproc.HasOwner(dir) {
		return "the broker", nil
	}

	// The Redis of a killed broker keeps running, and other processes may use it.
	if _, alive := redisproc.RunningAddr(dir); alive {
		return p.registered(ctx, datadir.Locate(*p.cfg))
	}

	if !datadir.UsesStore(dir, p.cfg) { // It may be left from a trial, while the cluster runs elsewhere.
		return "", fmt.Errorf("the broker of %s is not known to use %s", dir, p.source.Folder)
	}
	return "", nil
}

// runningMembers names the members whose peer port is open. A member that does not respond may be running behind a
// firewall, so most must refuse the connection. The others then have no primary, nor do further brokers and workers.
func runningMembers(ctx context.Context, addresses []string) (string, error) {
	var open []string
	var failures []error
	for _, address := range addresses {
		conn, err := (&net.Dialer{Timeout: memberDialTimeout}).DialContext(ctx, "tcp", address)
		switch {
		case err == nil:
			_ = conn.Close() // nothing was written
			open = append(open, address)
		case !errors.Is(err, syscall.ECONNREFUSED):
			failures = append(failures, err)
		}
	}

	if len(open) == 0 && 2*len(failures) >= len(addresses) {
		return "", failures[0]
	}
	return strings.Join(open, ", "), nil
}

// registered names the brokers with a recent heartbeat in Redis, and the workers with a lease.
func (p *stopProbe) registered(ctx context.Context, c *config.Config) (string, error) {
	s, err := OpenRedis(c)
	if err != nil {
		return "", err
	}
	defer s.Close()

	state, err := s.Metadata("").ReadState(ctx)
	if err != nil {
		return "", err
	}
	workers, nowMs, err := leases.Store{Client: s.Messages.Client}.Workers(ctx, leases.Key(c.Namespace))
	if err != nil {
		return "", err
	}

	if state.ClusterID == "" {
		return "", fmt.Errorf("the Redis at %s is empty", backend.RedisAddress(c.Redis))
	}
	labelled, err := isLabelledFor(ctx, p.source, state.ClusterID)
	if err != nil {
		return "", err
	}
	if !labelled {
		return "", fmt.Errorf("%w, at %s", errOtherCluster, backend.RedisAddress(c.Redis))
	}

	var names []string
	for _, broker := range state.Live {
		names = append(names, fmt.Sprint("broker ", broker.ID))
	}
	slices.Sort(names)
	if slices.ContainsFunc(workers, func(w leases.Worker) bool { return w.UntilMs > nowMs }) {
		names = append(names, "the storage workers")
	}
	return strings.Join(names, ", "), nil
}
