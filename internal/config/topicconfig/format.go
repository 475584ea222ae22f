package topicconfig

import "fmt"

// Feature is a capability whose stored state an earlier release would misread (docs/adr/format-version.md).
type Feature struct {
	Name   string // plural, for error messages
	Format int    // the first storage format that has it
}

// The features that an existing installation gets with `korvet upgrade`.
var (
	// MisfitsColumn lets a typed table have the column _kafka_misfits, which keeps, by path and as JSON, the values that
	// got no column.
	MisfitsColumn = Feature{"tables with the column _kafka_misfits", 9}
	// SchemaDefaults lets a column's comment store the default that rows get if their schema lacks the field.
	SchemaDefaults = Feature{"defaults in the rows of older schemas", 9}
	LocalEpochs    = Feature{"columns declared as " + localSeconds + " or " + localMicros, 9}
	NestedTypes    = Feature{"declared types of fields in lists and maps", 9}
	ExactTypes     = Feature{"quoted names and columns declared as int, float, uuid, binary, list, map or struct", 9}
	// ManyDeclarations raises the limit on declared columns.
	ManyDeclarations = Feature{"more than 256 declared columns", 9}
	// Views share their names with topics, and only its refresher may write to a materialized one.
	Views = Feature{"views", 9}
	// Accounts are kept in the users' records, from which an older broker would drop them.
	Accounts = Feature{"single sign-on and personal passwords", 9}
)

// SetFormat records the installation's storage format. It is safe for concurrent use.
func (s *Schema) SetFormat(format int) { s.format.Store(int32(format)) }

// Allows reports whether Require succeeds.
func (s *Schema) Allows(f Feature) bool {
	format := int(s.format.Load())
	return format == 0 || format >= f.Format
}

// Require fails if the installation's storage format is too old for a feature. Before SetFormat it allows everything.
func (s *Schema) Require(f Feature) error {
	if !s.Allows(f) {
		return fmt.Errorf("%s need storage format %d, and this installation has format %d: update all brokers and "+
			"workers, then run `korvet upgrade`", f.Name, f.Format, s.format.Load())
	}
	return nil
}

// Allows reports whether the installation's storage format has a feature now.
func (e *Effective) Allows(f Feature) bool { return e.schema == nil || e.schema.Allows(f) }
