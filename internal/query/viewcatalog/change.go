package viewcatalog

import (
	"context"
	"crypto/rand"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/viewsql"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/audit"
)

// change applies one statement to a draft.
type change struct {
	*Catalog
	*viewsql.Statement
	ctx     context.Context
	dialect views.Dialect
	rights  acl.Access

	draft   Draft
	set     views.Set // with the draft's changes
	notices []string
}

// Apply runs a statement other than SHOW VIEWS, for the security.Caller in ctx. It returns the draft with its changes, and
// notices for the caller. The Position of an error is in the statement's Query.
func (c *Catalog) Apply(ctx context.Context, d Draft, s *viewsql.Statement, dialect views.Dialect) (_ Draft, notices []string, _ error) {
	if err := c.settings.CheckFormat(); err != nil {
		return d, nil, invalid(nil, "%v", err)
	}
	if err := c.settings.Topics.RefreshTopics(ctx); err != nil {
		return d, nil, unavailable(err)
	}

	rights, err := c.access(ctx)
	if err != nil {
		return d, nil, err
	}
	set, err := c.Views(ctx, d)
	if err != nil {
		return d, nil, err
	}

	ch := &change{Catalog: c, Statement: s, ctx: ctx, dialect: dialect, rights: rights, draft: d, set: set}
	for _, name := range s.Names {
		if err := ch.apply(name); err != nil {
			return d, nil, asEngineError(err)
		}
	}
	return ch.draft, ch.notices, nil
}

func (c *change) apply(qualified viewsql.Name) error {
	name, err := c.ownName(qualified)
	switch {
	case err != nil:
		return err
	case c.Action == viewsql.Create:
		return c.create(name)
	case c.Action == viewsql.DropIndex:
		return c.dropIndex(name)
	}

	v, err := c.existing(name)
	if v == nil {
		return err
	}
	switch c.Action {
	case viewsql.Drop:
		return c.drop(v)
	case viewsql.Rename:
		return c.rename(v)
	case viewsql.Refresh:
		return c.refresh(v)
	}
	return c.alter(v)
}

// publicSchema is the name of the live tables' schema in PostgreSQL's dialect.
const publicSchema = "public"

// ownName returns a name without its schema, which must be that of the live tables.
func (c *change) ownName(n viewsql.Name) (string, error) {
	isOneOf := func(name string, others ...string) bool {
		return name == "" || slices.ContainsFunc(others, func(other string) bool { return strings.EqualFold(name, other) })
	}
	namespace := c.settings.Namespace
	if !isOneOf(n.Catalog, namespace, sqltext.CatalogAlias(namespace)) || !isOneOf(n.Schema, publicSchema, c.liveNamespace()) {
		return "", invalid(ErrBadValue, "views are in the schema of the live tables, which is %s on the PostgreSQL port: "+
			"leave the schema out", publicSchema)
	}
	return c.fold(n.Name), nil
}

// fold applies DuckDB's rule that even a name in quotes has no case.
func (c *change) fold(name string) string {
	if c.dialect == views.DuckDB {
		return sqltext.FoldCase(name)
	}
	return name
}

// existing returns a view of the statement's kind. It returns nil and no error if IF EXISTS allows that.
func (c *change) existing(name string) (*views.View, error) {
	v := c.set[name]
	isSeen := c.rights.AllowsTopic(name)
	topic := c.topicNamed(name)
	switch {
	case v != nil && isSeen && c.Kind.Matches(v):
		return v, nil
	case v != nil && isSeen && v.IsMaterialized():
		return nil, invalid(ErrWrongKind, "%s is a materialized view: write MATERIALIZED VIEW", name)
	case v != nil && isSeen:
		return nil, invalid(ErrWrongKind, "%s is not a materialized view", name)
	case v == nil && topic != nil && !topic.Config.MaterializedView && c.rights.AllowsTopic(topic.Name):
		return nil, invalid(ErrWrongKind, "%s is not a view, but the table of the topic %s", name, topic.Name)
	case c.IfExists:
		c.notices = append(c.notices, fmt.Sprintf("view %.100q does not exist, skipping", name))
		return nil, nil
	}
	return nil, invalid(ErrMissing, "view %.100q does not exist", name)
}

// require checks a right on a view's name, which ACLs take for a topic's.
func (c *change) require(op acl.Operation, name string) error {
	if op == acl.Create && c.rights.Allows(acl.Create, acl.Cluster, acl.ClusterName) {
		return nil
	}
	if err := c.rights.Check(c.Tag, op, acl.Topic, name); err != nil {
		return denied(name, err)
	}
	return nil
}

// viewName matches what is valid as the name of a topic and of its table, and stays the same in both dialects.
var viewName = regexp.MustCompile(`^[a-z0-9_]{1,200}$`)

// checkNewName fails unless the caller may give a name to a view.
func (c *change) checkNewName(name string) error {
	if !viewName.MatchString(name) || strings.HasPrefix(name, "__") {
		return invalid(ErrBadValue, "%.100q cannot be a view's name: use up to 200 lower-case letters, digits and underscores, "+
			"and at most one underscore at the start", name)
	}
	if err := c.require(acl.Create, name); err != nil {
		return err
	}

	// A topic that this transaction has dropped is free for its next view.
	_, isReleased := c.draft.writes[name]
	topic := c.topicNamed(name)
	switch {
	case c.set[name] != nil:
		return invalid(ErrExists, "view %q already exists", name)
	case topic != nil && topic.Config.MaterializedView && isReleased:
		return nil
	case topic != nil:
		return invalid(ErrExists, "a topic has the name %s already: choose another, or delete the topic", name)
	}
	return nil
}

// put makes a changed view the caller's, and stores it in the draft if the caller can run it.
func (c *change) put(v *views.View, action string) error {
	caller := security.CallerFrom(c.ctx)
	standing, err := c.settings.Standing(caller.Principal.Name())
	if err != nil {
		return err
	}

	v.Owner = views.Owner{Name: []byte(caller.Principal.Name()), Address: caller.Address}
	if standing.HasAccess && standing.Principal == caller.Principal {
		v.Owner.UserID = standing.ID
	} else {
		v.Owner.Groups = slices.Collect(caller.Principal.Groups())
	}
	v.Revision = rand.Text()
	if v.IsMaterialized() { // Until the commit, the view stands for its new query.
		v.Materialization.Result = nil
	}

	if err := c.bind(v); err != nil {
		return err
	}
	c.write(v.Name, v)
	c.record(action, v)
	return nil
}

// write gives a name a view, or nil.
func (c *change) write(name string, v *views.View) {
	c.draft = c.draft.with(name, v, c.set[name])
	c.set = c.draft.over(c.set)
}

// sqlDetail is the detail of an audit entry that has the view's query, without its literals.
const sqlDetail = "sql"

func (c *change) record(action string, v *views.View) {
	kind := "view"
	if v.IsMaterialized() {
		kind = "materialized_view"
	}

	entry := audit.By(security.CallerFrom(c.ctx), "").Changed(action, kind, v.Name).With("statement", c.Tag)
	switch c.Action {
	case viewsql.Create:
		entry = entry.With(sqlDetail, sqltext.WithoutLiterals(v.Query))
	case viewsql.Rename:
		entry = entry.With("renamed_from", c.Names[0].Name)
	}
	for _, option := range c.Options {
		entry = entry.With("option_"+option.Name, option.Value)
	}
	c.draft = c.draft.withEntry(entry)
}
