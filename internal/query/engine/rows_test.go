package engine

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// FuzzRows checks that any cell arrives as it is, wherever the parts of the text end.
func FuzzRows(f *testing.F) {
	f.Add("", uint8(0))
	f.Add("a,\"\r\n\"\"", uint8(2))
	f.Fuzz(func(t *testing.T, value string, partBytes uint8) {
		quoted := `"` + strings.ReplaceAll(value, `"`, `""`) + `"`
		text := fmt.Sprintf("%s,,7,%[1]s\n\n", quoted)
		want := [][][]byte{{append([]byte{}, value...), nil, []byte("7"), append([]byte{}, value...)}, {nil}}

		var reader rowReader
		var got [][][]byte
		for part := range slices.Chunk([]byte(text), int(partBytes)+1) {
			reader.add(part)
			for cells, ok := reader.next(); ok; cells, ok = reader.next() {
				var row [][]byte
				for _, cell := range cells {
					row = append(row, slices.Clone(cell))
				}
				got = append(got, row)
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %q", got)
		}

		reader.add([]byte(value + "\n")) // It must not panic on any other text either.
		reader.next()
	})
}
