package api

import (
	"context"

	"github.com/korvet-io/korvet/internal/security/users"
)

// Users stores the SCRAM credentials. All methods are safe for concurrent use.
type Users interface {
	// List returns each user's credentials, or metadata.ErrUnavailable.
	List(ctx context.Context) (map[string]*users.Description, error)
	// Apply stores changes and returns, by user, why some were rejected. After an error the outcome is unknown.
	Apply(ctx context.Context, changes []users.Change) (rejected map[string]error, err error)
	// AwaitPropagation returns once other brokers accept the credentials stored before the call.
	AwaitPropagation(ctx context.Context)
}
