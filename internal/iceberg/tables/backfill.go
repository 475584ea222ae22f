package tables

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

const (
	// untypedUntilProperty holds manifest.Untyped.All.
	untypedUntilProperty = "korvet.untyped-until"
	// UntypedEnginesProperty holds manifest.Untyped.Engines.
	UntypedEnginesProperty = "korvet.untyped-engine-files-until"
)

// MissedSchemasProperty is set once a record has named a schema that the registry did not have.
const MissedSchemasProperty = "korvet.missed-schemas"

// UntypedUntil says which files lack typed values because of their age.
func (s *State) UntypedUntil() manifest.Untyped {
	p := s.Metadata().Properties()
	return manifest.Untyped{
		All: p.GetInt64(untypedUntilProperty, 0), Engines: p.GetInt64(UntypedEnginesProperty, 0),
		Generation: s.Decoding.Generation, StableSince: s.Decoding.StableSince, Typed: s.Typed(),
	}
}

// LacksValues reports whether rows of a state may have values that belong in typed columns under a format, and are not
// in them. It decides from the manifests alone. incomplete has the ids of the columns concerned, which merge.Run fills.
func LacksValues(files *manifest.Files, s *State, format typedcolumns.Format) (lacks bool, incomplete map[int]bool) {
	columns := s.SettledColumns()
	untyped := s.UntypedUntil()
	replacements := s.Columns(typedcolumns.Limits{}).Replacements()
	converted := s.completeAtConversion()
	incomplete = map[int]bool{}
	for file := range files.All() {
		missedFields := file.NeedsBackfill(columns, untyped) || file.MissedFields(format)
		lacks = lacks || missedFields

		missed := slices.Concat(
			file.MissedChanges(columns), file.MissedLeftovers(columns), file.MissedWaiting(replacements),
			file.MissedDefaults(replacements), file.MissedPlaceholders(columns),
		)
		for _, id := range missed {
			incomplete[id] = true
		}
		for i := 0; missedFields && i < len(columns); i++ {
			if id := columns[i].ID; !file.Counts(id) && !slices.Contains(converted, id) {
				incomplete[id] = true
			}
		}
	}

	// Until those files are read, any null of their time may stand for a default.
	hasUnread := len(WithUnlearnedDefaults(files, columns, format)) > 0
	for i := 0; hasUnread && i < len(columns); i++ {
		c := &columns[i]
		mayLack := func(f *manifest.File) bool { return f.PredatesDefaults() && f.MayHaveNulls(c) }
		if c.MayHaveDefaults() && files.Any(mayLack) {
			incomplete[c.ID] = true
		}
	}
	return lacks || len(incomplete) > 0, incomplete
}

// WithUnlearnedDefaults returns the locations of the files that must be read again, so that the columns learn the defaults
// of their records' schemas. Such a default then starts a backfill of its own.
//
// Most tables have no default to learn, so a large one is not rewritten just to find out. Only the newest files with each
// column are read. They have the latest schemas, and an Avro record also leads to the other versions of its subject.
func WithUnlearnedDefaults(files *manifest.Files, columns []typedcolumns.Column, format typedcolumns.Format) map[string]bool {
	hasSchemas := slices.ContainsFunc(columns, typedcolumns.Column.MayHaveDefaults)
	if !format.Defaults || !hasSchemas || !files.Any((*manifest.File).PredatesDefaults) {
		return nil
	}

	var rows, bytes int64
	candidates := slices.Collect(files.All())
	for _, f := range candidates {
		rows += f.Rows
		bytes += f.Bytes
	}
	if !IsSmall(int64(len(candidates)), rows, bytes) {
		candidates = nil
		for _, c := range columns {
			if c.MayHaveDefaults() {
				candidates = append(candidates, files.NewestWith(c.ID)...)
			}
		}
	}

	locations := map[string]bool{}
	for _, f := range candidates {
		if f.PredatesDefaults() {
			locations[f.Location] = true
		}
	}
	return locations
}

// Census returns the counts for typedcolumns.Set.Review. It returns false while files await a backfill for the set's
// columns, since the counts would lack their rows.
func Census(files *manifest.Files, s *State, set *typedcolumns.Set) (counts typedcolumns.Misfits, complete bool) {
	columns := set.Columns()
	untyped := s.UntypedUntil()
	if slices.ContainsFunc(columns, typedcolumns.Column.IsPending) {
		return counts, false
	}
	if files.Any(func(f *manifest.File) bool { return f.NeedsBackfill(columns, untyped) }) {
		return counts, false
	}
	return files.Misfits(), true
}

// IsSmall reports whether a table's columns are widened in one commit, and not by a backfill in the background.
func IsSmall(files, rows, bytes int64) bool {
	const maxFiles, maxRows, maxBytes = 256, 250_000, 8 << 20
	return files <= maxFiles && rows <= maxRows && bytes <= maxBytes
}
