package result

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestCSVKeepsNumbersNullsAndText(t *testing.T) {
	table := Table{
		Columns: []Column{{"n", "DECIMAL(20,2)"}, {"=text", "VARCHAR"}, {"a,b", "BIGINT[]"}, {"f", "DOUBLE"}},
		Rows: []json.RawMessage{
			[]byte(`["-9007199254740993.10","-1",["1"],"-Infinity"]`), []byte(`[null,"",null,-0.5]`), []byte(`[null,"null\n"]`),
		},
	}

	var plain, sheet strings.Builder
	want := "n,=text,\"a,b\",f\n" + `-9007199254740993.10,-1,[1],-Infinity` + "\n,\"\",,-0.5\n,\"null\n\",,\n"
	if err := table.WriteCSV(&plain); err != nil || plain.String() != want {
		t.Errorf("got %q, %v, want %q", plain.String(), err, want)
	}

	want = "\ufeff" + `"n","'=text","a,b","f"` + "\r\n" + `-9007199254740993.10,"'-1","[1]","'-Infinity"` +
		"\r\n,\"\",,-0.5\r\n,\"null\n\",,\r\n"
	if err := table.WriteSpreadsheet(&sheet); err != nil || sheet.String() != want {
		t.Errorf("got %q, %v, want %q", sheet.String(), err, want)
	}
}
