package acl

import (
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"time"
)

const (
	maxLoggedPerSecond = 100
	maxLoggedName      = 256
)

type denial struct {
	DeniedError
	from netip.Addr
	name string
}

// audit counts every denial and logs each distinct one once a second, so that a client that retries cannot flood the log.
type audit struct {
	log   *slog.Logger
	count func(resource, operation string)
	now   func() time.Time

	mu      sync.Mutex
	since   time.Time
	logged  map[denial]bool
	omitted int // since the last line
}

func (a *audit) record(d denial, request string) {
	operation := OperationName(d.Operation)
	a.count(d.Resource.String(), operation)
	d.name = strings.Clone(d.name[:min(len(d.name), maxLoggedName)]) // the name may alias a whole request
	if omitted, ok := a.admit(d); ok {
		a.log.Warn("access denied", "principal", d.Principal.String(), "host", d.from.String(), "operation", operation,
			"resource_type", d.Resource.String(), "resource", d.name, "request", request, "omitted", omitted)
	}
}

func (a *audit) admit(d denial) (omitted int, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now := a.now(); now.Sub(a.since) >= time.Second {
		a.since, a.logged = now, map[denial]bool{}
	}
	if a.logged[d] || len(a.logged) == maxLoggedPerSecond {
		a.omitted++
		return 0, false
	}
	a.logged[d] = true
	omitted, a.omitted = a.omitted, 0
	return omitted, true
}
