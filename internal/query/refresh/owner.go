package refresh

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// route names refreshes in the audit log's entries about refusals.
const route = "refresh"

// asOwner returns a context whose caller is a view's owner.
func asOwner(ctx context.Context, v *views.View) context.Context {
	return security.WithCaller(ctx, security.Caller{Principal: security.User(string(v.Owner.Name)), Address: v.Owner.Address, Route: route})
}

// checkOwner fails unless the owner, who is the caller in ctx, could still run the view's query. It sends no request.
func (r *Refresher) checkOwner(ctx context.Context, v *views.View, in inputs) error {
	owner := security.CallerFrom(ctx)
	stopped := func(cause string) error {
		return &engine.Error{Kind: engine.Denied, Message: fmt.Sprintf("the view runs with the rights of its owner %s, %s: "+
			"restore that, or let another user replace the view", owner.Principal.Name(), cause)}
	}

	if v.Owner.IsStoredUser {
		exists, err := r.IsStoredUser(owner.Principal.Name())
		if err != nil {
			return err
		} else if !exists {
			return stopped("who has been deleted")
		}
	}

	access, err := r.Access(ctx)
	if err != nil {
		return err
	}
	var names []string
	for _, used := range in.views {
		names = append(names, used.Name)
	}
	for _, topic := range in.topics {
		names = append(names, topic.Name)
	}
	for _, name := range names {
		if !access.Allows(acl.Read, acl.Topic, name) {
			return stopped("who may no longer read " + name)
		}
	}
	return nil
}
