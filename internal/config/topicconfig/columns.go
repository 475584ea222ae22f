package topicconfig

// FlattenedUnwrap is the value of remote.storage.iceberg.value.unwrap for the events of ExtractNewRecordState.
const FlattenedUnwrap = "debezium-flat"

// ColumnFormat says which parts of a topic's records add typed columns.
type ColumnFormat struct {
	RawValues    bool // values add none
	KeySchema    bool // keys are decoded with their registered schemas
	Debezium     bool // values are change events, and their rows add the columns
	Flattened    bool // values are the rows of change events in any encoding, and add columns
	Leftovers    bool // the table may get the column _kafka_misfits
	Defaults     bool // columns learn the defaults that schemas state
	NestedTypes  bool // a declared path gives its type to the nested field itself
	DeclaredOnly bool // the table has exactly the declared columns, and other fields are ignored
}

// ColumnFormat returns what the topic's settings and the storage format allow now.
func (e *Effective) ColumnFormat() ColumnFormat {
	f := e.columnFormat
	f.Leftovers = e.Allows(MisfitsColumn) && !f.DeclaredOnly
	f.Defaults = e.Allows(SchemaDefaults)
	f.NestedTypes = e.Allows(NestedTypes)
	return f
}

// AppliesDeleteEvents reports whether compaction takes Debezium's delete events for tombstones. A table that has columns
// from change events keeps doing so until unwrap is set to none, because AlterConfigs removes every setting that a tool
// does not list.
func (e *Effective) AppliesDeleteEvents(hasEventColumns bool) bool {
	return e.ColumnFormat().Debezium || (hasEventColumns && !e.unwrapChosen)
}

// Flattening says whether values are flattened change events, and what marks a deletion. Tables store it as JSON.
type Flattening struct {
	On            bool   `json:"on"`
	DeleteMarkers string `json:"markers"` // a list of the names of fields and headers
}

// Flattening returns the flattening for a table that has used another so far. As with AppliesDeleteEvents, only another
// value of unwrap ends it.
func (e *Effective) Flattening(used Flattening) Flattening {
	switch {
	case e.ColumnFormat().Flattened:
		return Flattening{On: true, DeleteMarkers: e.deleteMarkers}
	case e.unwrapChosen:
		return Flattening{}
	}
	return used
}

func (s *Schema) resolveColumns(e *Effective, topic string, own map[string]string) {
	format, f := s.value(topic, own, valueFormat), &e.columnFormat
	f.KeySchema = s.value(topic, own, keyFormat) == "schema"
	f.Debezium = s.value(topic, own, valueUnwrap) == "debezium"
	f.Flattened = s.value(topic, own, valueUnwrap) == FlattenedUnwrap
	e.deleteMarkers = s.value(topic, own, deleteMarkers)
	e.unwrapChosen = s.isSet(topic, own, valueUnwrap)
	f.RawValues = format == "raw" && e.remoteColumns == "" && !f.Debezium && !f.Flattened
	f.DeclaredOnly = e.MaterializedView && e.remoteColumns != ""
	e.asksForSchemas = format == AutoFormat || format == "schema" || f.Debezium || f.Flattened
	e.RemoteTypedColumns = !f.RawValues || f.KeySchema
	e.columnPrefix, e.prefixChosen = own[ColumnPrefixName]
	e.schema = s
}
