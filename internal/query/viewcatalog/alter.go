package viewcatalog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/viewsql"
	"github.com/korvet-io/korvet/internal/security/acl"
)

const (
	defaultInterval = 10 * time.Second
	minInterval     = time.Second
	maxIndexes      = 64
)

// alter changes a view's options, indexes or comments.
func (c *change) alter(was *views.View) error {
	if err := c.require(acl.Alter, was.Name); err != nil {
		return err
	}

	v := was.Clone()
	switch c.Action {
	case viewsql.CreateIndex:
		return c.createIndex(v)
	case viewsql.SetOptions:
		if err := setOptions(v, c.Options); err != nil {
			return err
		}
		return c.put(v, "alter")
	case viewsql.CommentOnView:
		v.Comment = c.Comment
	case viewsql.CommentOnColumn:
		v.ColumnComments = map[string]string{}
		maps.Copy(v.ColumnComments, was.ColumnComments)
		v.ColumnComments[c.Column] = c.Comment
		maps.DeleteFunc(v.ColumnComments, func(_, comment string) bool { return comment == "" })
	}

	c.write(v.Name, v) // A comment changes no row, so the owner stays.
	c.record("alter", v)
	return nil
}

func setOptions(v *views.View, options []viewsql.Option) error {
	for _, option := range options {
		if err := setOption(v.Materialization, option); err != nil {
			return invalid(ErrBadValue, "the option %.100s %v", option.Name, err)
		}
	}
	return nil
}

// setOption takes nil for a plain view.
func setOption(m *views.Materialization, option viewsql.Option) (err error) {
	switch {
	case m == nil && option.Name == "security_invoker" && slices.Contains([]string{"true", "on"}, option.Value):
	case m == nil:
		return fmt.Errorf("is not one of a plain view, which always runs with its reader's rights")
	case option.Name == "key":
		m.Key, err = columnsIn(option)
	case option.Name == "gauges":
		m.Gauges, err = columnsIn(option)
	case option.Name == "refresh":
		m.RefreshMs, err = intervalIn(option)
	default:
		return fmt.Errorf("is unknown: a materialized view has key, refresh and gauges")
	}
	return err
}

func columnsIn(option viewsql.Option) ([]string, error) {
	if option.IsReset {
		return nil, nil
	}

	columns, err := viewsql.ParseColumns(option.Value)
	if err != nil {
		return nil, fmt.Errorf("must list columns, as in 'hour, country': %w", err)
	}
	return columns, nil
}

func intervalIn(option viewsql.Option) (ms int64, _ error) {
	if option.IsReset {
		return defaultInterval.Milliseconds(), nil
	}

	const maxInterval = 366 * 24 * time.Hour
	interval, err := units.ParseDuration(option.Value)
	if err == nil && (interval < minInterval || interval > maxInterval) {
		err = fmt.Errorf("must be from %s to a year", minInterval)
	}
	return interval.Milliseconds(), err
}

// spellOptions checks the columns that a view's options and indexes name, and spells them as the query does.
func spellOptions(m *views.Materialization, columns []result.Column) (err error) {
	m.Key, err = spell(m.Key, columns)
	if err != nil {
		return err
	}
	m.Indexes = slices.Clone(m.Indexes)
	for i := range m.Indexes {
		m.Indexes[i].Columns, err = spell(m.Indexes[i].Columns, columns)
		if err != nil {
			return err
		}
	}
	m.Gauges, err = spell(m.Gauges, columns)
	return err
}

// spell ignores case, since no two columns of a table differ only in that.
func spell(names []string, columns []result.Column) (spelled []string, _ error) {
	for _, name := range names {
		i := slices.IndexFunc(columns, func(c result.Column) bool { return strings.EqualFold(c.Name, name) })
		switch {
		case i < 0:
			return nil, invalid(ErrBadValue, "the view has no column %.100q", name)
		case slices.Contains(spelled, columns[i].Name):
			return nil, invalid(ErrBadValue, "the column %q is listed twice", name)
		}
		spelled = append(spelled, columns[i].Name)
	}
	return spelled, nil
}

func (c *change) createIndex(v *views.View) error {
	index := c.Index
	index.Name = cmp.Or(index.Name, v.Name+"_"+strings.Join(index.Columns, "_")+"_idx")
	m := v.Materialization
	exists := indexNamed(m, index.Name) >= 0
	switch {
	case exists && c.IfNotExists:
		c.notices = append(c.notices, fmt.Sprintf("index %.100q already exists, skipping", index.Name))
		return nil
	case exists:
		return invalid(ErrExists, "index %.100q already exists", index.Name)
	case len(m.Indexes) >= maxIndexes:
		return invalid(ErrBadValue, "a view can have at most %d indexes", maxIndexes)
	}

	m.Indexes = append(slices.Clip(m.Indexes), index)
	return c.put(v, "alter")
}

func indexNamed(m *views.Materialization, name string) int {
	return slices.IndexFunc(m.Indexes, func(index views.Index) bool { return index.Name == name })
}

func (c *change) dropIndex(name string) error {
	for _, viewName := range c.set.Names() {
		was := c.set[viewName]
		if !was.IsMaterialized() || indexNamed(was.Materialization, name) < 0 || !c.rights.AllowsTopic(viewName) {
			continue
		}
		if err := c.require(acl.Alter, viewName); err != nil {
			return err
		}

		v := was.Clone()
		i := indexNamed(v.Materialization, name)
		v.Materialization.Indexes = slices.Delete(slices.Clone(v.Materialization.Indexes), i, i+1)
		return c.put(v, "alter")
	}

	if !c.IfExists {
		return invalid(ErrMissing, "index %.100q does not exist", name)
	}
	c.notices = append(c.notices, fmt.Sprintf("index %.100q does not exist, skipping", name))
	return nil
}
