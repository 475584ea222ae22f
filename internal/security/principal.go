// Package security identifies callers. Its subpackages authenticate and authorize them.
package security

import (
	"context"
	"iter"
	"net/netip"
	"slices"
	"strings"
)

// Principal is a user, authenticated or not, with the groups that a provider has named for it. Two values are equal if
// names and groups are, so whatever is cached by principal is not used with other rights. The zero value is Kafka's
// User:ANONYMOUS.
type Principal struct {
	name   string
	groups string // sorted, and each followed by groupEnd
}

const groupEnd = "\x00"

// AnonymousName is the name of callers that have not authenticated.
const AnonymousName = "ANONYMOUS"

// User returns the principal with the given name.
func User(name string) Principal {
	if name == AnonymousName {
		return Principal{}
	}
	return Principal{name: name}
}

// InGroups returns the same user with these groups, in place of any others. Their names must not contain a NUL.
func (p Principal) InGroups(groups []string) Principal {
	var joined strings.Builder
	for _, group := range slices.Compact(slices.Sorted(slices.Values(groups))) {
		joined.WriteString(group + groupEnd)
	}
	return Principal{p.name, joined.String()}
}

// Groups returns the names of the user's groups in order, without the prefix "Group:".
func (p Principal) Groups() iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := p.groups; rest != ""; {
			var group string
			group, rest, _ = strings.Cut(rest, groupEnd)
			if !yield(group) {
				return
			}
		}
	}
}

// IsIn reports whether the user belongs to a group.
func (p Principal) IsIn(group string) bool {
	for own := range p.Groups() {
		if own == group {
			return true
		}
	}
	return false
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
	// PasswordID is Identity.PasswordID on the HTTP port, whose keys for tables' files must end with that password.
	PasswordID string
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
