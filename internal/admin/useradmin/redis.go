package useradmin

import (
	"context"

	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/users"
)

// Redis is a Directory that needs no broker.
type Redis struct {
	*users.Store
	Authorizer *acl.Authorizer
}

// ACLs implements Directory.
func (r Redis) ACLs(ctx context.Context, f acl.Filter) ([]acl.Binding, error) {
	return r.Authorizer.List(ctx, f)
}

// DeleteACLs implements Directory.
func (r Redis) DeleteACLs(ctx context.Context, f acl.Filter) error {
	_, err := r.Authorizer.Delete(ctx, []acl.Filter{f})
	return err
}
