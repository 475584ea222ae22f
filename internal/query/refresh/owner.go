package refresh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// route names refreshes in the audit log's entries about refusals.
const route = "refresh"

// asOwner returns a context whose caller is a view's owner. If the owner cannot be found, checkOwner says so.
func (r *Refresher) asOwner(ctx context.Context, v *views.View) context.Context {
	principal := security.User(string(v.Owner.Name)).InGroups(v.Owner.Groups)
	if v.Owner.UserID != "" {
		standing, _ := r.Standing(principal.Name())
		principal = principal.InGroups(slices.Collect(standing.Principal.Groups()))
	}
	return security.WithCaller(ctx, security.Caller{Principal: principal, Address: v.Owner.Address, Route: route})
}

// checkOwner fails unless the owner, who is the caller in ctx, could still run the view's query. It sends no request.
func (r *Refresher) checkOwner(ctx context.Context, v *views.View, in inputs) error {
	owner := security.CallerFrom(ctx)
	stopped := func(cause string) error {
		return &engine.Error{Kind: engine.Denied, Message: fmt.Sprintf("the view runs with the rights of its owner %s, %s: "+
			"restore that, or let another user replace the view", owner.Principal.Name(), cause)}
	}

	if v.Owner.UserID != "" {
		standing, err := r.Standing(owner.Principal.Name())
		switch {
		case err != nil:
			return err
		case !standing.HasAccess:
			return stopped("who has been deleted, or must sign in again")
		case standing.ID != v.Owner.UserID:
			return &engine.Error{Kind: engine.Denied, Message: fmt.Sprintf(
				"the view's owner %s has been deleted, and is not the present user of that name: replace the view", owner.Principal.Name())}
		case standing.Principal != owner.Principal:
			return errors.New("the groups of the view's owner have just changed")
		}
	}

	if name, err := r.unreadable(ctx, in); err != nil || name != "" {
		return cmp.Or(err, stopped("who may no longer read "+name))
	}
	if len(v.Owner.Groups) == 0 {
		return nil
	}

	// The view would otherwise go on after its owner has left the group.
	alone := owner
	alone.Principal = security.User(owner.Principal.Name())
	if name, err := r.unreadable(security.WithCaller(ctx, alone), in); err != nil || name != "" {
		return cmp.Or[error](err, &engine.Error{Kind: engine.Denied, Message: fmt.Sprintf(
			"a materialized view cannot rely on the groups in a token, which korvet cannot check later: allow %s to read %s",
			alone.Principal, name)})
	}
	return nil
}

// unreadable returns an input that the caller in ctx may not read, or "".
func (r *Refresher) unreadable(ctx context.Context, in inputs) (string, error) {
	access, err := r.Access(ctx)
	if err != nil {
		return "", err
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
			return name, nil
		}
	}
	return "", nil
}
