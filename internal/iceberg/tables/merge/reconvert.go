package merge

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/schema"
)

// Reconversion selects the files whose raw values should be converted into typed columns again. Unlike a file that needs
// a backfill, such a file has all columns. But some of its cells are null or outdated, for example because the records'
// schema was registered only after their copy. The zero value selects none.
type Reconversion struct {
	oldRevision bool                  // korvet's files without a tally, or from before typedcolumns.SchemaRevision
	engines     bool                  // engines' files, which may have copied the nulls of a missing schema
	events      bool                  // files that may have uncounted placeholders, if the table has change events
	format      *typedcolumns.Format  // files of another format whose records this one may fill
	columns     []typedcolumns.Column // files for which one of these was not widened
	retired     []typedcolumns.Column // files that have one of these
	inEntries   map[int][]int         // files that may lack one of these fields, which are below the lists and maps of a column
	leftovers   bool                  // files with values that no cell has, if the table has no column for those yet
	mixed       []int                 // files that have not counted the quoted values in one of these text fields
	unlearned   map[string]bool       // the locations of tables.WithUnlearnedDefaults
	registered  map[schema.ID]bool    // files that missed one of these schemas
}

// ReconversionOf returns the selection that follows from the table alone, without the topic's settings and the registry.
func ReconversionOf(s *tables.State) Reconversion {
	columns := tables.TypedColumns(s.Metadata())
	inEntries := map[int][]int{}
	for _, c := range columns {
		if fields := c.FieldsInEntries(); fields != nil {
			inEntries[c.ID] = fields
		}
	}

	return Reconversion{
		inEntries:   inEntries,
		columns:     columns,
		retired:     needlessColumns(s),
		oldRevision: slices.ContainsFunc(columns, typedcolumns.Column.FromSchema),
		events:      s.HasEventColumns() || s.Decoding.Flattening.On,
		engines:     s.Property(tables.MissedSchemasProperty) == "true",
	}
}

// needlessColumns returns the retired columns, since SELECT * should give just the records' fields. They
// leave the schema once no file has them. A table that has dropped values may need their cells.
func needlessColumns(s *tables.State) []typedcolumns.Column {
	if s.HasDroppedValues() {
		return nil
	}
	isWritten := func(c typedcolumns.Column) bool { return c.Role != typedcolumns.Retired }
	return slices.DeleteFunc(s.Columns(typedcolumns.Limits{}).Columns(), isWritten)
}

// reconversionFor returns the whole selection.
func reconversionFor(
	ctx context.Context, s *tables.State, files *manifest.Files, format typedcolumns.Format, schemas schema.Source,
) Reconversion {
	r := ReconversionOf(s)
	r.oldRevision = r.oldRevision || format.AddsColumns()
	r.format = &format
	r.leftovers = format.Leftovers && !slices.ContainsFunc(r.columns, typedcolumns.Column.HoldsLeftovers)
	r.mixed = mixedFields(files)
	r.unlearned = tables.WithUnlearnedDefaults(files, r.columns, format)
	r.registered = registered(ctx, schemas, files.MissingSchemas())
	return r
}

// mixedFields returns the ids of the text fields that have had numbers or booleans.
func mixedFields(files *manifest.Files) (ids []int) {
	isOld := func(f *manifest.File) bool { return f.Own() && f.Revision() < typedcolumns.ExactRevision }
	if !files.Any(isOld) {
		return nil
	}

	for kind := range files.Misfits().Counts {
		if kind.Cause.AsText() || kind.Cause == typedcolumns.NumberAsText {
			ids = append(ids, kind.Column)
		}
	}
	return ids
}

// Needs reports whether a file is selected.
func (r *Reconversion) Needs(f *manifest.File) bool {
	if !f.Own() {
		return r.engines
	}
	oldRevision := r.oldRevision && f.Revision() < typedcolumns.SchemaRevision
	hasRetired := slices.ContainsFunc(r.retired, func(c typedcolumns.Column) bool { return f.Counts(c.ID) })
	if oldRevision || hasRetired || len(f.MissedChanges(r.columns)) > 0 || (r.leftovers && f.HasLeftovers()) {
		return true
	}
	if f.MayLackSpellings(r.mixed) || f.MayLackConversions(r.columns) {
		return true
	}
	if r.unlearned[f.Location] || (r.events && f.MayHidePlaceholders(r.columns)) {
		return true
	}
	for column, fields := range r.inEntries {
		if f.MayLackFieldInEntries(column, fields) {
			return true
		}
	}

	otherFormat := r.format != nil && f.HasOtherFormat(*r.format)
	if otherFormat && (f.MissedFields(*r.format) || f.Unfilled() != [typedcolumns.Reasons]int64{}) {
		return true
	}
	return slices.ContainsFunc(f.MissingSchemas(), func(id schema.ID) bool { return r.registered[id] })
}

// registered returns the ids whose schemas can be used now. If the registry cannot be read, a later call finds them.
func registered(ctx context.Context, schemas schema.Source, ids []schema.ID) map[schema.ID]bool {
	if schemas == nil || len(ids) == 0 {
		return nil
	}

	if registry, ok := schemas.(schema.History); ok { // one request instead of one for each id
		numbers, _ := registry.Numbers(ctx, ids)
		ids = slices.DeleteFunc(ids, func(id schema.ID) bool {
			_, has := numbers[id]
			return !has
		})
	}

	usable := map[schema.ID]bool{}
	for _, id := range ids {
		_, err := schemas.Schema(ctx, id)
		usable[id] = err == nil
	}
	return usable
}

// AnyRegistered reports whether one of some schemas can be used now.
func AnyRegistered(ctx context.Context, schemas schema.Source, ids []schema.ID) bool {
	usable := registered(ctx, schemas, slices.Clone(ids))
	return slices.ContainsFunc(ids, func(id schema.ID) bool { return usable[id] })
}
