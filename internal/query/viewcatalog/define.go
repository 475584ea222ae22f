package viewcatalog

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/viewsql"
	"github.com/korvet-io/korvet/internal/security/acl"
)

func (c *change) create(name string) error {
	was := c.set[name]
	switch {
	case was != nil && c.IfNotExists && c.rights.AllowsTopic(name):
		c.notices = append(c.notices, fmt.Sprintf("view %q already exists, skipping", name))
		return nil
	case was != nil && c.OrReplace:
		return c.replace(name)
	}
	if err := c.checkNewName(name); err != nil {
		return err
	}

	v := &views.View{Name: name}
	if c.Kind == viewsql.Materialized {
		v.Materialization = &views.Materialization{ID: rand.Text()}
	}
	return c.define(v, "create")
}

// replace keeps a view's comments and indexes, and what its topic holds. The options are only those of the statement.
func (c *change) replace(name string) error {
	if err := c.require(acl.Alter, name); err != nil {
		return err
	}
	was, err := c.existing(name)
	if err != nil {
		return err
	}
	return c.define(was.Clone(), "alter")
}

func (c *change) define(v *views.View, action string) (err error) {
	v.Dialect = c.dialect
	v.Query = c.Query
	v.ColumnNames = c.ColumnNames
	if m := v.Materialization; m != nil {
		m.RefreshMs = defaultInterval.Milliseconds()
		m.Key = nil
		m.Gauges = nil
	}
	if err := setOptions(v, c.Options); err != nil {
		return err
	}

	if v.Dialect == views.DuckDB {
		v.Uses, err = c.namesInQuery()
		if err != nil {
			return err
		}
	}
	return c.put(v, action)
}

// namesInQuery checks that the statement's query, in DuckDB's dialect, is one that can stand inside another.
func (c *change) namesInQuery() ([]string, error) {
	script := sqltext.Read(c.Query)
	if len(script.Placeholders()) > 0 {
		return nil, invalid(nil, "a view cannot have parameters")
	}
	if length, _ := script.ExplainPrefix(); length > 0 {
		return nil, invalid(nil, "a view's query cannot be an EXPLAIN")
	}

	names, err := c.liveNames(c.ctx, engine.Query{Text: c.Query})
	for i, name := range names {
		if folded := strings.ToLower(name); c.set[folded] != nil {
			names[i] = folded
		}
	}
	return names, err
}

// bind fails unless the caller can run a view's query. It sets the view's Uses, and spells the columns that its options name.
func (c *change) bind(v *views.View) error {
	if v.IsMaterialized() { // A refresh compares the result with the topic's own table.
		if err := c.require(acl.Read, v.Name); err != nil {
			return err
		}
	}

	columns, uses, err := c.describe(v)
	if err != nil {
		return err
	}
	if len(v.ColumnNames) > len(columns) {
		return invalid(ErrBadValue, "the view has more column names than its query has columns")
	}

	v.Uses = nil
	for _, name := range uses {
		if c.set[name] == nil { // The query may name a table by its topic.
			name = cmp.Or(c.settings.FindTable(name).Name, strings.ToLower(name))
		}
		v.Uses = append(v.Uses, name)
	}
	slices.Sort(v.Uses)
	v.Uses = slices.Compact(v.Uses)

	if !v.IsMaterialized() {
		return nil
	}
	return spellOptions(v.Materialization, columns)
}

// describe binds a view's query with the caller's rights. It returns its columns, and the names that it uses.
func (c *change) describe(v *views.View) (_ []result.Column, uses []string, _ error) {
	r, err := c.Read(c.ctx, c.set, ToDescribe)
	if err != nil {
		return nil, nil, err
	}
	uses, err = r.addQuery(c.ctx, v, ownQuery)
	if err != nil {
		return nil, nil, err
	}

	// The query alone comes first, so that an error has its place in the caller's text.
	if v.Dialect == views.DuckDB && c.Action == viewsql.Create {
		used := r.Views()
		used.Definitions = used.Definitions[:len(used.Definitions)-1]
		if _, err := c.settings.Engine.Describe(c.ctx, engine.Query{Text: v.Query, Views: used}); err != nil {
			return nil, nil, err
		}
	}

	query := engine.Query{Text: "FROM " + sqltext.Identifier(ownQuery), Views: r.Views()}
	columns, err := c.settings.Engine.Describe(c.ctx, query)
	return columns, uses, err
}

// ownQuery names the query of the view that is being changed. No view has such a name.
const ownQuery = "that is being changed"

// rename leaves it to Commit to refuse if other views still use the old name, since the transaction may give it to a new view.
func (c *change) rename(was *views.View) error {
	if err := c.require(acl.Delete, was.Name); err != nil {
		return err
	}
	v := was.Clone()
	v.Name = c.fold(c.NewName)
	if err := c.checkNewName(v.Name); err != nil {
		return err
	}

	err := c.put(v, "alter")
	if c.maySetAside(v, err) {
		c.write(v.Name, v)
		c.record("alter", v)
	} else if err != nil {
		return err
	}
	c.write(was.Name, nil)
	return nil
}

// maySetAside reports whether a plain view whose query fails may get its new name anyway, as dbt needs after a source has lost a
// column. No view uses that name, nor can one before the commit, so nobody's rows change.
func (c *change) maySetAside(v *views.View, err error) bool {
	failed, ok := errors.AsType[*engine.Error](err)
	_, isReleased := c.draft.writes[v.Name]
	return ok && failed.Kind == engine.Invalid && !v.IsMaterialized() && !isReleased && len(c.set.Derived(v.Name)) == 0
}

func (c *change) drop(v *views.View) error {
	dependents := c.set.Derived(v.Name)
	if !c.Cascade {
		dependents = slices.DeleteFunc(dependents, func(other *views.View) bool {
			return slices.ContainsFunc(c.Names, func(n viewsql.Name) bool { return c.fold(n.Name) == other.Name })
		})
	}
	if err := c.require(acl.Delete, v.Name); err != nil {
		return err
	}
	if len(dependents) > 0 && !c.Cascade {
		return invalid(ErrInUse, "cannot drop the view %s, because %s uses it: drop that first, or add CASCADE", v.Name,
			nameFor(c.rights, dependents[0]))
	}

	for _, dependent := range dependents {
		if !c.rights.Allows(acl.Delete, acl.Topic, dependent.Name) {
			return denied(v.Name, fmt.Errorf("%s uses it, which you may not drop", nameFor(c.rights, dependent)))
		}
		c.notices = append(c.notices, "drop cascades to view "+dependent.Name)
	}
	for _, dependent := range dependents {
		c.draft = c.draft.withCascaded(dependent)
		c.record("delete", dependent)
	}
	c.write(v.Name, nil)
	c.record("delete", v)
	return nil
}

// nameFor names a view in a message, unless the caller must not learn of it.
func nameFor(rights acl.Access, v *views.View) string {
	if rights.AllowsTopic(v.Name) {
		return "the view " + v.Name
	}
	return "another user's view"
}

// refresh waits for a refresh. A view that the transaction has changed gets one when that commits.
func (c *change) refresh(v *views.View) error {
	if err := c.require(acl.Alter, v.Name); err != nil {
		return err
	}
	if _, isChanged := c.draft.writes[v.Name]; isChanged {
		return nil
	}
	return c.awaitRefresh(c.ctx, v)
}
