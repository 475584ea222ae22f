package acl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/audit"
)

const (
	// Every broker holds all ACLs in memory and must be able to reload them within a second.
	maxACLs     = 50_000
	maxACLBytes = 8 << 20
	// loadWait is how long a request waits for current ACLs.
	loadWait = 5 * time.Second
)

// ErrTooMany is a creation that would exceed the limits of a cluster.
var ErrTooMany = fmt.Errorf("a cluster can have at most %d ACLs with %d MiB in total", maxACLs, maxACLBytes>>20)

// Key returns the key of a namespace's ACLs.
func Key(namespace string) string { return namespace + ":acls" }

// Options configure an Authorizer.
type Options struct {
	Hash       metadata.HashOptions
	SuperUsers []security.Principal
	// SuperGroups are the groups whose members are super users.
	SuperGroups []string
	// AllowIfNoACL opens resources that no ACL applies to (allow.everyone.if.no.acl.found).
	AllowIfNoACL bool
	// MaxAge returns how old the ACLs may be when a request begins.
	MaxAge func() time.Duration
	// Denied counts a denial. It must not block.
	Denied func(resource, operation string)
	// Audit gets the denials, and limits their rate in Hash.Log too. If it is nil, they are only counted.
	Audit *audit.Log
}

// Authorizer keeps the cluster's ACLs. It is safe for concurrent use.
type Authorizer struct {
	opt  Options
	hash *metadata.CachedHash[*set]
}

// New returns an authorizer, which loads the ACLs once Run is called.
func New(client rueidis.Client, opt Options) *Authorizer {
	return &Authorizer{opt: opt, hash: metadata.NewCachedHash(client, opt.Hash, decodeSet)}
}

// Run keeps the ACLs current until ctx ends.
func (a *Authorizer) Run(ctx context.Context) { a.hash.Run(ctx) }

// Err returns why the ACLs cannot be used at the moment, or nil.
func (a *Authorizer) Err() error {
	_, err := a.hash.Get()
	return err
}

// Access returns a caller's rights; a nil Authorizer allows everything. Unreadable ACLs deny everything. So do ACLs that
// cannot be confirmed with Redis within a few seconds, and the error then is metadata.ErrStale: the caller should retry.
func (a *Authorizer) Access(ctx context.Context, c security.Caller) (Access, error) {
	if a == nil || c.IsRefresher || a.IsSuperUser(c.Principal) {
		return Access{}, nil
	}
	if maxAge := a.opt.MaxAge(); !a.hash.Fresh(maxAge) {
		ctx, cancel := context.WithTimeout(ctx, loadWait)
		defer cancel()
		_ = a.hash.Await(ctx, maxAge) // Get reports whether the copy is too old
	}
	acls, err := a.hash.Get()
	if errors.Is(err, metadata.ErrStale) {
		return Access{authorizer: a, caller: c}, fmt.Errorf("load ACLs: %w", err)
	}
	return Access{authorizer: a, acls: acls, caller: c}, nil
}

// List returns the ACLs that match a filter as Redis has them now, ordered by resource.
func (a *Authorizer) List(ctx context.Context, f Filter) ([]Binding, error) {
	if err := f.Validate(); err != nil {
		return nil, err
	}
	if err := a.hash.Refresh(ctx); err != nil {
		return nil, err
	}
	acls, err := a.hash.Get()
	if err != nil {
		return nil, err
	}
	found := slices.DeleteFunc(slices.Clone(acls.bindings), func(b Binding) bool { return !f.matches(&b) })
	slices.SortFunc(found, Compare)
	return found, nil
}

// Compare orders ACLs by resource, then by principal.
func Compare(a, b Binding) int {
	return cmp.Or(cmp.Compare(a.Resource, b.Resource), strings.Compare(a.Name, b.Name), cmp.Compare(a.Type, b.Type),
		strings.Compare(a.Principal, b.Principal), strings.Compare(a.Host, b.Host),
		cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.Permission, b.Permission))
}

// Create stores ACLs, all or none. Creating one that exists is not an error.
func (a *Authorizer) Create(ctx context.Context, bindings []Binding) error {
	writes := make(map[string]string, len(bindings))
	for _, b := range bindings {
		if err := b.Validate(); err != nil {
			return err
		}
		writes[b.field()] = "1"
	}
	return a.hash.Update(ctx, func(fields map[string]string) (map[string]string, error) {
		all, size := maps.Clone(fields), 0
		maps.Copy(all, writes)
		for field := range all {
			size += len(field)
		}
		if len(all) > maxACLs || size > maxACLBytes {
			return nil, ErrTooMany
		}
		return writes, nil
	})
}

// Delete removes the ACLs that match any filter, all or none, and returns the matches of each. Invalid filters match nothing.
func (a *Authorizer) Delete(ctx context.Context, filters []Filter) (deleted [][]Binding, err error) {
	err = a.hash.Update(ctx, func(fields map[string]string) (map[string]string, error) {
		deleted = make([][]Binding, len(filters))
		writes, matches := map[string]string{}, 0
		for field := range fields {
			b, err := parseField(field)
			if err != nil {
				continue
			}
			for i := range filters {
				if filters[i].matches(&b) {
					writes[field], deleted[i] = "", append(deleted[i], b)
					matches++
				}
			}
			if matches > 2*maxACLs { // overlapping filters multiply the size of the result
				return nil, fmt.Errorf("%w filters: more than %d matches in one request", ErrInvalid, 2*maxACLs)
			}
		}
		return writes, nil
	})
	if err != nil {
		return nil, err
	}
	for _, list := range deleted {
		slices.SortFunc(list, Compare)
	}
	return deleted, nil
}
