package link

import (
	"context"
	"net"
	"sync"
	"time"
)

const (
	// lookupLimit lets the resolver try several name servers.
	lookupLimit = 30 * time.Second
	// lookupPatience is how long a look-up holds up the callers that could use the previous answer.
	lookupPatience = 50 * time.Millisecond
)

// Names resolves the peers' names. It remembers the last answer for each, so that a name server which is slow or down
// delays no connection. It is safe for concurrent use.
type Names struct {
	lookUp func(ctx context.Context, host string) ([]string, error)

	mu    sync.Mutex
	hosts map[string]*lookup // the latest for each host
}

// lookup is one question to the resolver. Its result may be read once done is closed.
type lookup struct {
	began    time.Time
	previous []string
	done     chan struct{}

	ips []string // previous, if it failed
	err error
}

// NewNames uses the system's resolver.
func NewNames() *Names {
	return &Names{lookUp: net.DefaultResolver.LookupHost, hosts: map[string]*lookup{}}
}

// Resolve returns the ip:port addresses of a host:port. A look-up outlasts ctx, and so serves a later call.
func (n *Names) Resolve(ctx context.Context, address string) ([]string, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, err := n.current(host).await(ctx)
	if len(ips) == 0 {
		return nil, err
	}

	addresses := make([]string, len(ips))
	for i, ip := range ips {
		addresses[i] = net.JoinHostPort(ip, port)
	}
	return addresses, nil
}

// current returns the look-up that is under way for a host, and starts one if there is none.
func (n *Names) current(host string) *lookup {
	n.mu.Lock()
	defer n.mu.Unlock()

	next := &lookup{began: time.Now(), done: make(chan struct{})}
	if last := n.hosts[host]; last != nil {
		select {
		case <-last.done:
			next.previous = last.ips
		default:
			return last
		}
	}
	n.hosts[host] = next
	go n.run(next, host)
	return next
}

func (n *Names) run(l *lookup, host string) {
	defer close(l.done)
	ctx, cancel := context.WithTimeout(context.Background(), lookupLimit)
	defer cancel()

	l.ips, l.err = n.lookUp(ctx, host)
	if l.err != nil {
		l.ips = l.previous
	}
}

// await may return the previous answer together with an error.
func (l *lookup) await(ctx context.Context) ([]string, error) {
	var overdue <-chan time.Time
	if len(l.previous) > 0 {
		overdue = time.After(lookupPatience - time.Since(l.began))
	}

	select {
	case <-l.done:
		return l.ips, l.err
	case <-overdue:
		return l.previous, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
