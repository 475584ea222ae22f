package viewcatalog

import (
	"context"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/viewexport"
)

// maxExportBytes bounds the SQL of one response, in which each view repeats those that it uses.
const maxExportBytes = 4 * maxExpansionBytes

// Export defines views for a DuckDB of the security.Caller in ctx. A view that fails has its own error.
func (c *Catalog) Export(ctx context.Context, request viewexport.Request) (*viewexport.Response, error) {
	zone, err := time.LoadLocation(request.TimeZone)
	if err != nil {
		return nil, invalid(ErrBadValue, "the broker does not know the time zone %.100q", request.TimeZone)
	}
	set, err := c.Views(ctx, Draft{})
	if err != nil {
		return nil, err
	}
	r, err := c.Read(ctx, set, ToRun)
	if err != nil {
		return nil, err
	}

	response := &viewexport.Response{Readable: []viewexport.Readable{}, Definitions: []viewexport.Definition{}}
	room := maxExportBytes
	for _, v := range r.Readable() {
		reach, _ := set.Reach([]string{v.Name}) // Add reports a cycle.
		isCompiled := slices.ContainsFunc(reach.Views, func(v *views.View) bool { return v.Dialect != views.DuckDB })
		response.Readable = append(response.Readable, viewexport.Readable{Name: v.Name, IsCompiled: isCompiled})
		if !slices.Contains(request.Names, v.Name) {
			continue
		}

		err := checkExport(set, reach, room, request.Wait)
		definition := viewexport.Definition{Name: v.Name}
		if err == nil {
			definition, err = c.export(ctx, set, v.Name, zone)
		}
		if err != nil {
			definition = viewexport.Definition{Name: v.Name, Error: err.Error()}
		}
		definition.Tables = r.visibleTables(reach, definition)
		room -= len(definition.SQL)
		response.Definitions = append(response.Definitions, definition)
	}
	return response, nil
}

// checkExport refuses a view that would make the response too large, or hold it up.
func checkExport(set views.Set, reach views.Reach, room int, mayWait bool) error {
	if room < 0 {
		return invalid(nil, "the views have more than %d MiB of SQL: name fewer of them at a time", maxExportBytes>>20)
	}

	isUnfilled := func(name string) bool { return set[name] != nil && !IsFilled(set[name]) }
	if !mayWait && slices.ContainsFunc(reach.Tables, isUnfilled) {
		return invalid(ErrNotFilled, "a materialized view was still being filled: run korvet sql again")
	}
	return nil
}

func (c *Catalog) export(ctx context.Context, set views.Set, name string, zone *time.Location) (viewexport.Definition, error) {
	r, err := c.Read(ctx, set, ToRun)
	if err != nil {
		return viewexport.Definition{}, err
	}
	r.Zone = zone
	if err := r.Add(ctx, name); err != nil {
		return viewexport.Definition{}, err
	}

	return viewexport.Definition{
		Name: name, SQL: c.settings.Engine.Around(r.views, "FROM "+sqltext.Identifier(name)),
		WrittenFor: columnsOf(r.views.Tables), IsVolatile: r.isVolatile, Warnings: r.views.Warnings,
	}, nil
}

// visibleTables returns the names that a definition leaves to be found as tables.
func (r *Reader) visibleTables(reach views.Reach, d viewexport.Definition) []string {
	if d.Error != "" {
		return nil
	}

	// A view that is hidden from the caller has no definition, and must not find something else of its name either.
	tables := slices.Clone(reach.Tables)
	for _, v := range reach.Views {
		if !r.access.AllowsTopic(v.Name) {
			tables = append(tables, v.Name)
		}
	}
	script := sqltext.Read(d.SQL)
	return slices.DeleteFunc(tables, func(name string) bool { return !script.Mentions(name) })
}

func columnsOf(tables []*engine.Table) (all []viewexport.TableColumns) {
	for _, t := range tables {
		columns := viewexport.TableColumns{Namespace: t.Namespace, Name: t.Name, Digest: viewexport.Digest(t.Stored, t.Columns)}
		if !slices.Contains(all, columns) {
			all = append(all, columns)
		}
	}
	return all
}
