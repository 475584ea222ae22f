package viewcatalog

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// Commit stores a draft's changes, all or none, and then waits until its materialized views have their rows.
//
// Only each name's last view counts. So a materialized view that was built under another name and swapped in keeps the topic
// of its predecessor, and that topic's consumers.
func (c *Catalog) Commit(ctx context.Context, d Draft) error {
	if d.IsEmpty() {
		return nil
	}

	d = d.withoutNeedlessCascades()
	before, after, err := c.store(ctx, d)
	c.audit(d, err)
	if err != nil {
		return err
	}

	for _, name := range d.names() {
		if losesTopic(before[name], after[name]) {
			if err := c.settings.Refresher.DeleteTopic(ctx, name); err != nil {
				return afterCommit("the view "+name+" is dropped, but its topic is left, so delete that yourself", err)
			}
		}
	}
	for _, v := range needsRefresh(d, before, after) {
		if err := c.awaitRefresh(ctx, v); err != nil {
			return afterCommit("the view "+v.Name+" is stored, and the broker keeps trying to refresh it", err)
		}
	}
	return nil
}

func (d Draft) names() []string { return slices.Sorted(maps.Keys(d.writes)) }

// losesTopic takes the views that a name has before and after a commit. Either may be nil.
func losesTopic(before, after *views.View) bool {
	return before != nil && before.IsMaterialized() && (after == nil || !after.IsMaterialized())
}

// needsRefresh returns the materialized views whose definitions a draft changes, each after those that it uses.
func needsRefresh(d Draft, before, after views.Set) (changed []*views.View) {
	for _, v := range after.InOrder(d.names()) {
		if _, isWritten := d.writes[v.Name]; isWritten && v.IsMaterialized() && v.Revision != revisionOf(before[v.Name]) {
			changed = append(changed, v)
		}
	}
	return changed
}

func afterCommit(state string, err error) error {
	worded := *unavailable(err)
	if failed, ok := errors.AsType[*engine.Error](err); ok {
		worded = *failed
	}
	worded.Message = state + ": " + worded.Message
	return &worded
}

// store returns the views before and after the change.
func (c *Catalog) store(ctx context.Context, d Draft) (before, after views.Set, _ error) {
	rights, err := c.access(ctx)
	if err != nil {
		return nil, nil, err
	}
	before, err = c.settings.Store.Current(ctx)
	if err != nil {
		return nil, nil, unavailable(err)
	}

	after = maps.Clone(before)
	if err := c.merge(d, after, rights); err != nil {
		return nil, nil, err
	}
	for _, v := range needsRefresh(d, before, after) {
		if err := c.settings.Refresher.Try(ctx, d.over(before), v); err != nil {
			return nil, nil, within(v.Name, err)
		}
	}

	err = c.settings.Store.Update(ctx, func(set views.Set) error {
		before, after = maps.Clone(set), set
		return c.merge(d, set, rights)
	})
	if errors.Is(err, views.ErrTooMany) {
		return nil, nil, invalid(err, "%v", err)
	}
	return before, after, asEngineError(err)
}

// merge makes a draft's changes in a stored set, and checks that they fit in with those of other transactions.
func (c *Catalog) merge(d Draft, set views.Set, rights acl.Access) error {
	for _, name := range d.names() {
		was, w := set[name], d.writes[name]
		if revisionOf(was) != w.replaces {
			return &engine.Error{
				Kind: engine.Busy, Message: "somebody else has changed the view " + name + " meanwhile: try again", Cause: ErrConflict,
			}
		}
		if t := c.topicNamed(name); losesTopic(was, w.view) && t != nil && topicconfig.Protected(t.Configs) {
			return invalid(ErrInUse, "the topic of the view %s is protected: set deletion.protection.enable to false first", name)
		}

		delete(set, name)
		if w.view != nil {
			set[name] = withResultOf(was, w.view)
		}
	}

	for _, v := range set {
		for _, used := range v.Uses {
			if w, isWritten := d.writes[used]; isWritten && w.view == nil {
				return invalid(ErrInUse, "%s uses the name %s: replace that view, or give the name to another in the same transaction",
					nameFor(rights, v), used)
			}
		}
	}
	if err := set.CheckAcyclic(); err != nil {
		return invalid(ErrBadValue, "%v", err)
	}
	return nil
}

// withResultOf returns a view with the Result that describes the topic of its name. was may be nil.
func withResultOf(was, v *views.View) *views.View {
	if !v.IsMaterialized() {
		return v
	}

	v = v.Clone()
	v.Materialization.Result = nil
	if was != nil && was.IsMaterialized() {
		v.Materialization.Result = was.Materialization.Result
	}
	return v
}

func (c *Catalog) audit(d Draft, err error) {
	if c.settings.Audit == nil {
		return
	}

	failed, isFailure := errors.AsType[*engine.Error](err)
	for _, entry := range d.entries {
		if isFailure {
			entry = entry.FailedWith(string(failed.Kind))
		}
		c.settings.Audit.Record(entry)
	}
}

// awaitRefresh asks for a refresh, and waits for as long as its queries and its transaction may take.
func (c *Catalog) awaitRefresh(ctx context.Context, v *views.View) error {
	limits := c.settings.Engine.Limits()
	limit := 3 * time.Duration(max(limits.TimeoutMs, limits.StreamTimeoutMs)) * time.Millisecond
	ctx, cancel := context.WithTimeoutCause(ctx, limit, &engine.Error{
		Kind: engine.Timeout, Message: "no broker has refreshed the view " + v.Name + " within " + limit.String(),
	})
	defer cancel()

	err := c.settings.Store.AwaitRefresh(ctx, v.Name, c.settings.Refresher.Wake)
	failed, isFailure := errors.AsType[*views.RefreshError](err)
	if !isFailure {
		return asEngineError(err)
	}

	r, err := c.Read(ctx, c.settings.Store.Last(), ToDescribe)
	if err != nil {
		return err
	}
	return invalid(nil, "cannot refresh the materialized view %s: %s", v.Name, r.errorOf(v, views.Status{Error: failed.Cause}))
}
