package tablecheck

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

func TestColumnsAndWarningsArePredicted(t *testing.T) {
	long := strings.Repeat("n", defaultNameBytes+1)
	large := `{"a":null,"b":"` + strings.Repeat("x", lateBytes) + `"}`
	for _, c := range []struct{ setting, values, columns, message string }{
		{"", `{"a-b":null,"c":1} {"a-b":true,"c":1.5} {"c":"NA"}`, "a_b:boolean c:double", ""},
		{"", `{"a":"","b":"NA"} {"a":5}`, "a:long b:string", "columns=a:double"},
		{"", strings.Repeat(`{"a":""} `, 2*sampleRecords) + `{"a":true}`, "a:string", "columns=a:boolean"},
		{"", `{"a":1} {"a":"x"}`, "a:string", `"x" does not fit the type long, so the column becomes text`},
		{"", `{"a":null,"b":1}`, ": b:long", "--append-config remote.storage.iceberg.columns=a:string"},
		{"", `{"` + long + `":1}`, ":", "max-name-bytes"},
		{"", large + ` {"a":1}`, "a:long b:string", `"a" may come last`},
		{"", `{"Value":1}`, "value_Value:long", "write value_Value"},
		{topicconfig.ColumnPrefixName + "=_kafka_", `{"value":1}`, "value:long", ""},
		{columnsSetting + "=d:date", `{"d":"2024-01-02"} {"d":"N/A"} {"d":null}`, "d:date", ""},
		{columnsSetting + "=d:date", `{"d":"1/2/2024"}`, "d:date", `"1/2/2024" does not fit the type date, and is null`},
		{columnsSetting + "=p.v:decimal(4,1)", `{"p":{"v":1}} {"p":{"v":1.25}}`, "p:string p_v:decimal(4, 1)", "1.25 does not fit"},
	} {
		name, value, _ := strings.Cut(c.setting, "=")
		settings := map[string]string{"remote.storage.iceberg.value.format": "json", name: value}
		var messages string
		table := New(Topic{Name: "t", Settings: settings}, func(_, text string) { messages += text })
		for value := range strings.FieldsSeq(c.values) {
			conflicts, err := table.Add(t.Context(), &kgo.Record{Value: []byte(value)}, []byte(value))
			if err != nil || conflicts != nil {
				messages += fmt.Sprint(conflicts, err)
			}
		}
		table.WarnOfGaps()

		var columns []string
		for _, column := range table.Columns() {
			columns = append(columns, column.Name+":"+column.Type)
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
