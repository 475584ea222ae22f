package viewcatalog

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// maxExpansions bounds the attempts for a table whose columns keep changing.
const maxExpansions = 10

// Run gives a query in DuckDB's dialect its views, and calls run with it. It does so again after engine.ErrTableChanged,
// which comes before any row.
func (c *Catalog) Run(ctx context.Context, q engine.Query, run func(engine.Query) error) (err error) {
	for range maxExpansions {
		q.Views, err = c.viewsOf(ctx, q)
		if err == nil {
			err = run(q)
		} else {
			c.settings.Engine.RecordRefused(ctx, q, err)
		}
		if !errors.Is(err, engine.ErrTableChanged) {
			break
		}
	}
	return err
}

func (c *Catalog) viewsOf(ctx context.Context, q engine.Query) (engine.Views, error) {
	q.Views = engine.Views{}
	set, err := c.Views(ctx, Draft{})
	if err != nil || len(set) == 0 || len(q.Text) > engine.MaxQueryBytes {
		return q.Views, err
	}

	script := sqltext.Read(q.Text)
	var found engine.Views
	if script.MentionsAny(func(name string) bool { return set[name] != nil }) {
		found, err = c.namedViews(ctx, q, set)
		if err != nil {
			return found, err
		}
	}
	found.Listed, err = c.listedFor(ctx, script, set)
	return found, err
}

func (c *Catalog) namedViews(ctx context.Context, q engine.Query, set views.Set) (engine.Views, error) {
	names, err := c.liveNames(ctx, q)
	if err != nil {
		return engine.Views{}, err
	}

	r, err := c.Read(ctx, set, ToRun)
	if err == nil {
		err = r.Add(ctx, names...)
	}
	return r.Views(), err
}

// liveNames returns the names in a query of DuckDB's dialect that may be those of views or live tables.
func (c *Catalog) liveNames(ctx context.Context, q engine.Query) (names []string, _ error) {
	references, err := c.references.get(q.Text, func() ([]engine.Reference, error) {
		return c.settings.Engine.References(ctx, q)
	})
	for _, reference := range references {
		if reference.Schema == "" || strings.EqualFold(reference.Schema, c.liveNamespace()) {
			names = append(names, reference.Name)
		}
	}

	slices.Sort(names)
	return slices.Compact(names), err
}
