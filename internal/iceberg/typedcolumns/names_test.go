package typedcolumns

import (
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

func namesIn(schema *iceberg.Schema) string {
	var names []string
	for _, f := range schema.Fields() {
		names = append(names, f.Name)
	}
	return strings.Join(names, " ")
}

// committed returns a schema after one commit of some records.
func committed(schema *iceberg.Schema, records ...string) *iceberg.Schema {
	s := NewSet(schema, max(datafile.HeaderValueID, schema.HighestFieldID()), defaultLimits)
	for _, r := range records {
		s.Learn(values(r))
	}
	return Evolve(schema, s.Columns())
}

func TestAPrefixGivesOldAndNewTablesTheSameNames(t *testing.T) {
	const record = `{"Value":1,"k_offset":3,"pos":4,"city":5,"append.time":2}`
	old := committed(fixed(), record)
	for prefix, want := range map[string]string{
		"":       "value_Value k_offset pos city value_append_time partition offset value",
		"k_":     "Value value_k_offset pos city append_time k_partition k_offset k_value",
		"value_": "Value k_offset pos city append_time value_partition value_offset value_value",
	} {
		renamed := WithPrefix(old, prefix)
		created := committed(WithPrefix(fixed(), prefix), record)
		if namesIn(renamed) != want || namesIn(created) != want {
			t.Errorf("%q: renamed to %s\ncreated as %s\nwant %s", prefix, namesIn(renamed), namesIn(created), want)
		}
		if back := WithPrefix(renamed, ""); !back.Equals(old) {
			t.Errorf("%q: without it again: %s", prefix, namesIn(back))
		}
	}
}

func TestAFieldThatBeginsAsNullKeepsItsPlace(t *testing.T) {
	schema := committed(fixed(), `{"id":1,"note":null,"never":null,"city":"Oslo"}`, `{"extra":1}`, `{"id":2,"note":"x"}`)

	if got, want := namesIn(schema), "id note never city extra partition offset value"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
