package topicconfig

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// maxDeclaredColumns bounds remote.storage.iceberg.columns: every column takes memory in each open data file.
const maxDeclaredColumns = 256

var (
	columnTypes = []string{
		"boolean", "long", "double", "string", "json", "timestamp", "timestamp_s", "timestamp_us",
		localTimestamp, localSeconds, localMicros, "date",
	}

	decimalType = regexp.MustCompile(`^(decimal(?:_bytes)?) *\( *(\d{1,2}) *, *(\d{1,2}) *\)$`)
	openDecimal = regexp.MustCompile(`(?i): *decimal(_bytes)? *\( *\d+ *$`)
)

// These declare a time without a zone, whose numbers are milliseconds, seconds or microseconds.
const (
	localTimestamp = "timestamp_ntz"
	localSeconds   = localTimestamp + "_s"
	localMicros    = localTimestamp + "_us"
)

// maxPrecision is the most digits of an Iceberg decimal.
const maxPrecision = 38

// FlattenedUnwrap is the value of remote.storage.iceberg.value.unwrap for the events of ExtractNewRecordState.
const FlattenedUnwrap = "debezium-flat"

// ColumnFormat says which parts of a topic's records add typed columns.
type ColumnFormat struct {
	RawValues   bool // values add none
	KeySchema   bool // keys are decoded with their registered schemas
	Debezium    bool // values are change events, and their rows add the columns
	Flattened   bool // values are the rows of change events in any encoding, and add columns
	Leftovers   bool // the table may get the column _kafka_misfits
	Defaults    bool // columns learn the defaults that schemas state
	NestedTypes bool // a declared path gives its type to the nested field itself
}

// ColumnFormat returns what the topic's settings and the storage format allow now.
func (e *Effective) ColumnFormat() ColumnFormat {
	f := e.columnFormat
	f.Leftovers = e.Allows(MisfitsColumn)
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
	e.asksForSchemas = format == AutoFormat || format == "schema" || f.Debezium || f.Flattened
	e.RemoteTypedColumns = !f.RawValues || f.KeySchema
	e.columnPrefix, e.prefixChosen = own[ColumnPrefixName]
	e.schema = s
}

// checkDeclaredTypes refuses the types that the storage format is too old for.
func (s *Schema) checkDeclaredTypes(topic string, own map[string]string) error {
	types, _ := parseColumns(own[remoteColumns])
	for _, typ := range types {
		needsFeature := typ == localSeconds || typ == localMicros
		if err := s.Require(LocalEpochs); err != nil && needsFeature {
			return s.refuse(topic, own, remoteColumns, "%s", err)
		}
	}
	return nil
}

// columnType returns the canonical name of a type in lower case, or "".
func columnType(name string) string {
	if slices.Contains(columnTypes, name) {
		return name
	}
	parts := decimalType.FindStringSubmatch(name)
	if parts == nil {
		return ""
	}
	precision, _ := strconv.Atoi(parts[2])
	scale, _ := strconv.Atoi(parts[3])
	if precision < 1 || precision > maxPrecision || scale > precision {
		return ""
	}
	return fmt.Sprintf("%s(%d,%d)", parts[1], precision, scale)
}

// DeclaredColumns returns the declared column types by JSON field.
func (e *Effective) DeclaredColumns() map[string]string {
	types, _ := parseColumns(e.remoteColumns)
	return types
}

func checkColumns(v string) string {
	_, reason := parseColumns(v)
	return reason
}

// parseColumns reads a list of field:type, or gives the reason why it is invalid.
func parseColumns(v string) (types map[string]string, reason string) {
	types = map[string]string{}
	for _, entry := range SplitList(v) {
		name, typ := splitDeclaration(entry)
		switch {
		case name == "" || typ == "":
			return nil, fmt.Sprintf("%q must be field:type, with one of the types %s, decimal(P,S) and "+
				"decimal_bytes(P,S), where S <= P <= %d", entry, strings.Join(columnTypes, ", "), maxPrecision)
		case types[name] != "":
			return nil, fmt.Sprintf("field %q is declared twice", name)
		case len(types) == maxDeclaredColumns:
			return nil, fmt.Sprintf("at most %d columns can be declared", maxDeclaredColumns)
		}
		types[name] = typ
	}
	return types, ""
}

// splitDeclaration returns "" for a part that is invalid. A field's name may contain colons.
func splitDeclaration(entry string) (field, typ string) {
	colon := strings.LastIndexByte(entry, ':')
	field = strings.TrimSpace(entry[:max(colon, 0)])
	return field, columnType(strings.ToLower(strings.TrimSpace(entry[colon+1:])))
}

// AppendItem adds an item to the list of a setting, which it may modify. A declared type replaces its field's earlier one.
func AppendItem(setting string, items []string, item string) []string {
	added, _ := splitDeclaration(item)
	replaced := func(earlier string) bool {
		field, _ := splitDeclaration(earlier)
		return setting == remoteColumns && field == added
	}
	return append(slices.DeleteFunc(items, replaced), item)
}
