// Package security identifies callers. Its subpackages authenticate and authorize them.
package security

import (
	"context"
	"net/netip"
)

// Principal is a user, authenticated or not. The zero value is Kafka's User:ANONYMOUS.
type Principal struct{ name string }

// AnonymousName is the name of callers that have not authenticated.
const AnonymousName = "ANONYMOUS"

// User returns the principal with the given name.
func User(name string) Principal {
	if name == AnonymousName {
		return Principal{}
	}
	return Principal{name}
}

// Name returns the user's name, as quotas refer to it.
func (p Principal) Name() string {
	if p.IsAnonymous() {
		return AnonymousName
	}
	return p.name
}

// IsAnonymous reports whether p is User:ANONYMOUS.
func (p Principal) IsAnonymous() bool { return p.name == "" }

// String returns "User:name", as ACLs refer to it.
func (p Principal) String() string { return "User:" + p.Name() }

// Caller is the origin of a request.
type Caller struct {
	Principal Principal
	// Address is the client's IP address. An IPv4 address is never mapped into IPv6.
	Address netip.Addr
	// Route says for the audit log how the caller came, such as "DELETE /api/v1/topics/{topic}". It is empty on the Kafka
	// port, and for the console's reads, whose results are cached by caller.
	Route string
	// IsRefresher means the broker itself, writing a materialized view. It has all rights and no quota. No login sets it.
	IsRefresher bool
}

// RefresherIDPrefix begins the transactional ids that only the refresher may use.
const RefresherIDPrefix = "korvet-view-"

// Refresher returns the caller as which a broker writes materialized views.
func Refresher() Caller { return Caller{IsRefresher: true} }

type callerKey struct{}

// WithCaller returns a context that carries c.
func WithCaller(ctx context.Context, c Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

// WithRoute returns a context whose caller has a route.
func WithRoute(ctx context.Context, route string) context.Context {
	c := CallerFrom(ctx)
	c.Route = route
	return WithCaller(ctx, c)
}

// CallerFrom returns the caller that ctx carries, or an anonymous one without an address.
func CallerFrom(ctx context.Context) Caller {
	c, _ := ctx.Value(callerKey{}).(Caller)
	return c
}
