package datafile

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go/format"
)

// parquet-go counts its pages as DATA_PAGE_V2, so Doris and Impala would not notice a fallback in a delete file.
func TestADeleteFileNeverFallsBackFromItsDictionary(t *testing.T) {
	var out bytes.Buffer
	w := newDeleteWriter(&out, Options{})
	for file := range 20_000 {
		w.path = fmt.Sprint(strings.Repeat("folder/", 50), file)
		if err := w.add(0); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.close(); err != nil {
		t.Fatal(err)
	}

	columns := w.out.File().Metadata().RowGroups[0].Columns
	for _, counted := range columns[0].MetaData.EncodingStats {
		if counted.PageType != format.DictionaryPage && counted.Encoding != format.RLEDictionary {
			t.Errorf("the paths have the pages %+v", counted)
		}
	}
	if columns[1].MetaData.DictionaryPageOffset != 0 {
		t.Error("the positions have a dictionary")
	}
}
