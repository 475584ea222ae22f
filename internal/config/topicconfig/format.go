package topicconfig

import "fmt"

// Feature is a capability whose stored state an earlier release would misread (docs/adr/format-version.md).
type Feature struct {
	Name   string // plural, for error messages
	Format int    // the first storage format that has it
}

// The features that an existing installation gets with `korvet upgrade`.
var (
	Layouts          = Feature{"the batch and shared layouts", 2}
	Transactions     = Feature{"transactions", 2}
	CompactedTier    = Feature{"compacted topics in the remote tier", 3}
	SchemaColumns    = Feature{"columns from schemas and nested paths", 3}
	SchemaValidation = Feature{"topics with schema.validation", 3}
	Overflow         = Feature{"overflowed topics", 3}
	ShareGroups      = Feature{"share groups", 3}
	Mirrors          = Feature{"mirror topics", 3}
	SchemaRules      = Feature{"schemas with a ruleSet", 4}
	Clustering       = Feature{"clustered tables", 5}
	TableHistory     = Feature{"tables that outlive their log", 5}

	UnprefixedRecords = Feature{"subjects for records without a schema id", 6}
	Protection        = Feature{"protected topics", 6}
	LargeBatches      = Feature{"batches above 16 MiB", 6}
	FlattenedEvents   = Feature{"flattened change events", 6}
	ExpectedColumns   = Feature{"columns before the first record", 6}

	ColumnPrefixes = Feature{"column prefixes", 7}
	DroppedValues  = Feature{"tables without raw values", 7}
	StreamsGroups  = Feature{"streams groups", 7}

	AutoTables      = Feature{"auto tables", 8}
	LocalTimestamps = Feature{"columns declared as " + localTimestamp, 8}

	// MisfitsColumn lets a typed table have the column _kafka_misfits, which keeps, by path and as JSON, the values that
	// got no column.
	MisfitsColumn = Feature{"tables with the column _kafka_misfits", 9}
	// SchemaDefaults lets a column's comment store the default that rows get if their schema lacks the field.
	SchemaDefaults = Feature{"defaults in the rows of older schemas", 9}
	LocalEpochs    = Feature{"columns declared as " + localSeconds + " or " + localMicros, 9}
	NestedTypes    = Feature{"declared types of fields in lists and maps", 9}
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
