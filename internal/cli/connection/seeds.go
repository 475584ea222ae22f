package connection

import (
	"cmp"
	"context"
	"net"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// seedHeadStart is how long a broker has to accept a connection before the next one in the list is tried too.
	seedHeadStart = 250 * time.Millisecond
	// seedTimeout bounds the search for a broker that accepts connections.
	seedTimeout = 3 * time.Second
)

// reachableSeeds splits a list of brokers, and puts one that accepts connections first. Clients try the list in order,
// and a machine that is switched off refuses nothing, so waiting for it would use up a command's time.
func reachableSeeds(ctx context.Context, list string) []string {
	return reachableFirst(ctx, SeedBrokers(list), acceptsConnections)
}

// reachableFirst keeps the order if no broker is reachable, or if all are on one machine.
func reachableFirst(ctx context.Context, seeds []string, reachable func(context.Context, string) bool) []string {
	elsewhere := func(seed string) bool { return canonicalHost(seed) != canonicalHost(seeds[0]) }
	if !slices.ContainsFunc(seeds, elsewhere) {
		return seeds
	}

	ctx, cancel := context.WithTimeout(ctx, seedTimeout)
	defer cancel()
	type result struct {
		index   int
		reached bool
	}
	results := make(chan result, len(seeds))
	for i, seed := range seeds {
		go func() {
			needed := wait.Sleep(ctx, time.Duration(i)*seedHeadStart)
			results <- result{i, needed && reachable(ctx, seed)}
		}()
	}

	for range seeds {
		if r := <-results; r.reached {
			return slices.Concat(seeds[r.index:], seeds[:r.index])
		}
	}
	return seeds
}

func acceptsConnections(ctx context.Context, seed string) bool {
	_, port, _ := net.SplitHostPort(seed) // It may have none.
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(location.HostOf(seed), cmp.Or(port, "9092")))
	if err != nil {
		return false
	}
	_ = conn.Close()
	return true
}
