package decode

import (
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

const connectDecimalName = "org.apache.kafka.connect.data.Decimal"

// connectLogical returns the logical type that the name of a Kafka Connect schema stands for. For example, a Long named
// io.debezium.time.MicroTimestamp is a LocalTimestamp. It returns nil if the name is unknown, or does not suit the
// encoded type.
func connectLogical(name string, parameters map[string]any, encoded *Type) *Type {
	const connect, debezium = "org.apache.kafka.connect.data.", "io.debezium.time."
	switch name {
	case connectDecimalName:
		return connectDecimal(parameters, encoded)
	case variableScaleName:
		return variableScale(encoded)
	case "io.debezium.data.Uuid":
		return uuidFrom(encoded)
	case connect + "Date", debezium + "Date", debezium + "IsoDate":
		return dateFrom(encoded)
	case connect + "Time", debezium + "Time":
		return timeOfDay(encoded, millis)
	case debezium + "MicroTime":
		return timeOfDay(encoded, micros)
	case debezium + "NanoTime":
		return timeOfDay(encoded, nanos)
	case connect + "Timestamp", debezium + "ZonedTimestamp":
		return timestampFrom(datafile.Timestamp, encoded, millis)
	case debezium + "Timestamp", debezium + "IsoTimestamp":
		return timestampFrom(datafile.LocalTimestamp, encoded, millis)
	case debezium + "MicroTimestamp":
		return timestampFrom(datafile.LocalTimestamp, encoded, micros)
	case debezium + "NanoTimestamp":
		return timestampFrom(datafile.LocalTimestamp, encoded, nanos)
	}
	return nil
}

// connectDecimal returns the type of Connect's Decimal, or nil if it has no scale or is not encoded as bytes. A decimal
// that states no precision gets the largest one.
func connectDecimal(parameters map[string]any, encoded *Type) *Type {
	scale, err := strconv.Atoi(fmt.Sprint(parameters["scale"]))
	if err != nil || encoded.Kind != datafile.Binary {
		return nil
	}

	precision, err := strconv.Atoi(fmt.Sprint(parameters["connect.decimal.precision"]))
	if err != nil {
		precision = datafile.MaxPrecision
	}
	return DecimalFromBytes(precision, scale)
}

// connectSchema is a schema as Connect's JsonConverter writes it.
type connectSchema struct {
	Type       string          `json:"type"`
	Name       string          `json:"name"`
	Field      string          `json:"field"`
	Parameters map[string]any  `json:"parameters"`
	Default    json.RawMessage `json:"default"`
	Fields     []connectSchema `json:"fields"`
	Items      *connectSchema  `json:"items"`
	Keys       *connectSchema  `json:"keys"`
	Values     *connectSchema  `json:"values"`
}

var connectKinds = map[string]datafile.Kind{
	"boolean": datafile.Bool, "int8": datafile.Int, "int16": datafile.Int, "int32": datafile.Int,
	"int64": datafile.Long, "float": datafile.Float, "double": datafile.Double, "bytes": datafile.Binary,
	"string": datafile.String, "struct": datafile.Struct,
}

// compile returns the schema's Type, or nil if the schema is invalid or nested too deeply.
func (s *connectSchema) compile(depth int) *Type {
	if s == nil || depth > maxJSONDepth {
		return nil
	}

	t := primitive(connectKinds[s.Type])
	switch s.Type {
	case "array":
		t = listOf(s.Items.compile(depth + 1))
	case "map":
		t = mapOf(s.Keys.compile(depth+1), s.Values.compile(depth+1))
	case "struct":
		t.title = s.Name
		for _, f := range s.Fields {
			t.Fields = append(t.Fields, Field{Name: f.Field, Type: f.compile(depth + 1), readDefault: jsonDefault(f.Default)})
		}
		t.indexNames()
		if len(t.byName) < len(t.Fields) { // a name is repeated
			return nil
		}
	}

	for _, f := range t.Fields {
		if f.Type == nil {
			return nil
		}
	}
	if t.Kind == 0 {
		return nil
	}

	if t.Kind == datafile.Map && !keyKind(t.Fields[0].Type) {
		t.Fields[0].Type = primitive(datafile.String)
	}
	if interpreted := connectLogical(s.Name, s.Parameters, t); interpreted != nil {
		return interpreted
	}
	return t
}

// keyKind reports whether a type can be that of a map's keys.
func keyKind(t *Type) bool {
	return t.Kind == datafile.String || t.Kind == datafile.Bool || t.integer()
}

// Envelope decodes a key or value that Connect's JsonConverter has wrapped with its schema. It returns the zero Value
// if the data is no such envelope, or does not match its schema. Outcome says which.
func (d *Decoder) Envelope(data []byte) Value {
	var schemaText, payload []byte
	isObject := jsonscan.Members(jsonscan.TrimBOM(data), func(name, raw []byte) {
		switch string(name) {
		case "schema":
			schemaText = raw
		case "payload":
			payload = raw
		}
	})

	hasSchema := schemaText != nil && schemaText[0] == '{'
	wrapped := isObject && hasSchema && payload != nil
	d.outcome = Outcome{Named: wrapped, Known: wrapped}
	if !wrapped {
		return Value{}
	}
	return d.Connect(schemaText, payload)
}

// Connect decodes the members schema and payload of Connect's JSON envelope, which are valid JSON. It returns the zero
// Value if they do not match.
func (d *Decoder) Connect(schemaText, payload []byte) Value {
	t, ok := d.connects[string(schemaText)]
	if !ok {
		var s *connectSchema
		if json.Unmarshal(schemaText, &s) == nil {
			t = s.compile(0)
		}
		if d.connects == nil || len(d.connects) == maxWriters/16 { // the texts may be large
			d.connects = map[string]*Type{}
		}
		d.connects[string(schemaText)] = t
	}
	if t == nil {
		return Value{}
	}

	d.begin(payload)
	d.skipped = true // The cells lack the envelope's schema, which no registry has either.
	d.ReadJSON(t, payload, &d.root)
	return d.result(t, !d.root.Lost)
}
