package registry

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/audit"
)

const (
	maxItems       = 100_000   // ids, versions, settings and modes
	maxBytes       = 512 << 20 // of all schemas
	maxNameLength  = 1024      // bytes of a subject or of a reference's name
	compilesAtOnce = 4
)

// Registry is safe for concurrent use. Its methods return an *Error or an *acl.DeniedError for a request that is
// refused. After any other error, a change may have been made.
type Registry struct {
	store     *schemastore.Store
	opt       Options
	forms     sync.Map // of the entries that have none, by text and fingerprint
	compiling *semaphore.Weighted
	changing  *semaphore.Weighted // a lock, so that the changes of one process do not conflict
}

// Options configure a Registry.
type Options struct {
	// DefaultLevel, such as BACKWARD, applies until another compatibility level is set.
	DefaultLevel string
	// TopicsNaming returns the topics that name a subject for records without a schema id. It may be nil.
	TopicsNaming func(ctx context.Context, subject string) ([]NamingTopic, error)
	// Added is called after a subject has got a version, before the response. It may be nil.
	Added func(ctx context.Context, subject string)
	// Audit gets the changes, which it attributes to the security.Caller in their context. It may be nil.
	Audit *audit.Log
}

// New returns a registry.
func New(store *schemastore.Store, opt Options) *Registry {
	return &Registry{
		store: store, opt: opt,
		compiling: semaphore.NewWeighted(compilesAtOnce), changing: semaphore.NewWeighted(1),
	}
}

// View returns what a caller may see of the registry, with every change made before the call.
func (r *Registry) View(ctx context.Context, access acl.Access) (*View, error) {
	state, err := r.store.Current(ctx)
	if err != nil {
		return nil, err
	}
	return &View{registry: r, state: state, access: access}, nil
}

// edit is what one commit writes.
type edit struct {
	schemastore.Change
	texts []string
}

// update commits what plan writes, and calls it again if another broker has changed the registry meanwhile.
func (r *Registry) update(ctx context.Context, access acl.Access, plan func(*View, *edit) error) error {
	if err := r.changing.Acquire(ctx, 1); err != nil {
		return fmt.Errorf("wait for other changes: %w", err)
	}
	defer r.changing.Release(1)
	for {
		v, err := r.View(ctx, access)
		if err != nil {
			return err
		}
		e := edit{Change: schemastore.Change{}}
		if err := plan(v, &e); err != nil {
			return err
		}
		if len(e.Change) == 0 {
			return r.store.Persist(ctx)
		}
		if err := r.store.Commit(ctx, v.state, e.Change, e.texts...); !errors.Is(err, schemastore.ErrConflict) {
			return err
		}
	}
}

// checkRoom refuses to add an item with a text of some size to a full registry.
func (v *View) checkRoom(size int) error {
	switch {
	case v.state.Size() >= maxItems:
		return Errorf(NotPermitted, "The registry has reached its limit of %d ids, versions and settings.", maxItems)
	case size > 0 && v.state.Bytes()+size > maxBytes:
		return Errorf(NotPermitted, "The registry has reached its limit of %d MB of schemas.", maxBytes>>20)
	}
	return nil
}

// Unqualify removes the default context (:.:) or the wildcard context (:*:) from a subject or a prefix of subjects,
// and refuses any other context.
func Unqualify(name string) (string, error) {
	for _, prefix := range []string{":.:", ":*:"} {
		name = strings.TrimPrefix(name, prefix)
	}
	if rest, ok := strings.CutPrefix(name, ":."); ok {
		other, _, _ := strings.Cut(rest, ":")
		return "", Errorf(InvalidSubject, "The context '.%s' is not supported: korvet has only the default context.",
			other)
	}
	return name, nil
}

// ParseSubject checks a subject's name and removes the default context from it.
func ParseSubject(name string) (string, error) {
	name, err := Unqualify(name)
	if err == nil && (!validName(name) || name == acl.Wildcard || name == "." || name == "..") {
		err = Errorf(InvalidSubject, "A subject is 1 to %d bytes of text without control characters, "+
			"and is not '*', '.' or '..'.", maxNameLength)
	}
	return name, err
}

func validName(name string) bool {
	return name != "" && len(name) <= maxNameLength && utf8.ValidString(name) &&
		!strings.ContainsFunc(name, unicode.IsControl)
}
