package groupcoord

import (
	"context"
	"errors"

	"github.com/korvet-io/korvet/internal/coordinator/group"
)

// The errors of a Store. Both mean that nothing was changed. After any other error the outcome is unknown.
var (
	// ErrStale means that a newer claim exists.
	ErrStale = errors.New("the group was claimed by another coordinator")
	// ErrRefused means that Redis rejected a command, because it is full, read-only or loading. The claim remains
	// valid.
	ErrRefused = errors.New("redis refused the command")
)

// Token is the fencing token of a claim. Later claims of a group have higher tokens.
type Token uint64

// Store keeps groups in Redis. Its methods are safe for concurrent use; the coordinator calls them one at a time per
// group.
type Store interface {
	// Names lists the groups that may exist. It may include deleted ones.
	Names(ctx context.Context) ([]string, error)
	// Exists reports whether a group has any stored state.
	Exists(ctx context.Context, name string) (bool, error)
	// Claim makes this broker the group's coordinator and fences all earlier claims. It returns the stored state, which
	// is empty for a new group.
	Claim(ctx context.Context, name string) (Token, Loaded, error)
	// CheckClaim returns nil while t is the newest claim, and ErrStale otherwise. Token 0 checks that there is no
	// claim.
	CheckClaim(ctx context.Context, name string, t Token) error
	// CheckWritable returns ErrRefused while the store would refuse new state for a group. It changes nothing.
	CheckWritable(ctx context.Context, name string) error
	// Commit sets and removes offsets, all or none.
	Commit(ctx context.Context, name string, t Token, set []Offset, removed []TopicPartition) error
	// ChangePending adds and removes pending offsets and sets committed ones, all or none.
	ChangePending(ctx context.Context, name string, t Token, c PendingChanges) error
	// Save stores changes to the group's members. Once it returns nil, every later claim finds them.
	Save(ctx context.Context, name string, t Token, c *group.Changes) error
	// Delete removes the group and its offsets.
	Delete(ctx context.Context, name string, t Token) error
}

// Loaded is a group's stored state. After an interrupted Save, Group.Generation may be newer than the group record and
// the members. No client has received a response of that generation, but generations up to it must not be reused.
type Loaded struct {
	Group   group.Stored
	Offsets []Offset
	Pending []PendingOffset // may contain duplicates
	Writers Writers
	Rejoin  bool // see RequireRejoin; the next Save clears it
}
