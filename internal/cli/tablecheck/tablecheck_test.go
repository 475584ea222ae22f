package tablecheck

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

func TestColumnsAndWarningsArePredicted(t *testing.T) {
	long := strings.Repeat("n", defaultNameBytes+1)
	for _, c := range []struct{ setting, values, columns, message string }{
		{"", `{"a-b":null,"c":1} {"a-b":true,"c":1.5} {"c":"NA"}`, "a-b:boolean c:double", ""},
		{"", `{"` + long + `":1}`, ":", "max-name-bytes"},
		{topicconfig.ColumnPrefixName + "=", `{"Value":1}`, "value_Value:long", "write value_Value"},
		{topicconfig.ColumnPrefixName + "=_kafka_", `{"value":1}`, "value:long", ""},
		{columnsSetting + "=d:timestamp", `{"d":"2024-01-02T08:00:00Z"} {"d":5} {"d":"2024-01-02T08:00:00"}`, "d:timestamptz", "columns=d:timestamp_ntz"},
		{columnsSetting + "=d:timestamp", `{"d":"2024-01-02T08:00:00Z"} {"d":5}`, "d:timestamptz", ""},
		{columnsSetting + "=d:date", `{"d":"2024-01-02"} {"d":"N/A"} {"d":null}`, "d:date", ""},
		{columnsSetting + "=d:date", `{"d":"1/2/2024"}`, "d:date", `"1/2/2024" does not fit the type date, and is null`},
		{columnsSetting + "=p.v:decimal(4,1)", `{"p":{"v":1}} {"p":{"v":1.25}}`, "p:struct<v: decimal(4, 1)> p_v:decimal(4, 1)", "1.25 does not fit"},
	} {
		name, value, _ := strings.Cut(c.setting, "=")
		settings := map[string]string{"remote.storage.iceberg.value.format": "json", name: value}
		var messages string
		table := New(Topic{Name: "t", Settings: settings}, func(_, text string) { messages += text })
		for value := range strings.FieldsSeq(c.values) {
			conflicts, err := table.Add(t.Context(), 1, &kgo.Record{Value: []byte(value)}, []byte(value))
			if err != nil || conflicts != nil {
				messages += fmt.Sprint(conflicts, err)
			}
		}
		if conflicts, err := table.EndInput(t.Context()); err != nil || conflicts != nil {
			messages += fmt.Sprint(conflicts, err)
		}
		table.WarnOfGaps()

		var columns []string
		for _, column := range table.Columns() {
			if column.Name != typedcolumns.MisfitsColumn {
				columns = append(columns, column.Name+":"+column.Type)
			}
		}
		if strings.Join(columns, " ") != c.columns || !strings.Contains(messages, c.message) || (messages == "") != (c.message == "") {
			t.Errorf("%.80s: got %s and %q, want %s and %q", c.values, columns, messages, c.columns, c.message)
		}
	}
}

func TestAnAutoTableIsPredicted(t *testing.T) {
	numbers := strings.Repeat(`{"a":1} `, 2*sampleRecords)
	for _, c := range []struct{ values, columns, message string }{
		{`{"a-b":"2026-01-31","value":{"c":[1]},"timestamp":"2026-01-31T08:00"}`,
			"a-b:date value:struct<c: list<long>> timestamp:timestamp", ""},
		{`{"a":null,"b":""} {"b":1.5}`, "a:string b:double", ""},
		{`{"a":null,"b":"` + strings.Repeat("x", lateBytes) + `"} {"a":1}`, "a:long b:string", ""},
		{`{"id":1} {"ID":2}`, "id:long id:long", ""},
		{`{"_kafka_offset":1}`, "value__kafka_offset:long", "write value_ before"},
		{`{"a":"x"} ` + numbers, "a:long", `1: column "a": "x" does not fit the type long, and is null`},
		{numbers + `{"a":"x"} {"a":1.5} {"a":true}`, "a:double", `2001: column "a": "x" does not fit the type double, ` +
			"and is null in the table while such values are rare (the input has 1 more)"},
		{numbers + strings.Repeat(`{"a":"x"} `, 100), "a:string", "so the column becomes text"},
		{`{"a":1} {"a":"x"} {"a":2}`, "a:string", `"a" is text, because only 2 of its 3 values are numbers`},
		{strings.Repeat(`{"a":{"b":1}} `, 20) + `{"a":{"b":[]}} {"a":{"b":null}}`, "a:struct<b: long>", `column "a.b": []`},
	} {
		settings := map[string]string{topicconfig.ValueFormatName: "auto", topicconfig.ColumnPrefixName: "_kafka_"}
		var messages string
		table := New(Topic{Name: "t", Settings: settings}, func(_, text string) { messages += text })
		note := func(conflicts []Conflict, err error) {
			if err != nil {
				t.Fatal(err)
			}
			for _, conflict := range conflicts {
				messages += fmt.Sprint(conflict.Line, ": ", conflict)
			}
		}

		for i, value := range strings.Fields(c.values) {
			note(table.Add(t.Context(), i+1, &kgo.Record{Value: []byte(value)}, []byte(value)))
		}
		note(table.EndInput(t.Context()))
		table.WarnOfGaps()

		var columns []string
		for _, column := range table.Columns() {
			if column.Name != typedcolumns.MisfitsColumn {
				columns = append(columns, column.Name+":"+column.Type)
			}
		}
		if strings.Join(columns, " ") != c.columns || !strings.Contains(messages, c.message) || (messages == "") != (c.message == "") {
			t.Errorf("%.80s: got %s and %q, want %s and %q", c.values, columns, messages, c.columns, c.message)
		}
	}
}

func TestTheDefaultLimitsAreTheServers(t *testing.T) {
	limits := config.Defaults().Storage.Remote.JSON
	if limits.Columns != defaultColumns || limits.NameBytes != defaultNameBytes {
		t.Errorf("the server has %+v", limits)
	}
}
