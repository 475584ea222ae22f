package inspect

import (
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
)

func TestCopiedRowsAreExactOrMarkedAsABound(t *testing.T) {
	data := []manifest.File{
		{Location: "file:///dense", Rows: 100, First: 0, Last: 99},
		{Location: "file:///sparse", Rows: 10, First: 100, Last: 199},
	}
	for name, c := range map[string]struct {
		start   int64
		deletes []manifest.Deletes
		want    RowCount
	}{
		"all":                      {0, nil, RowCount{110, false}},
		"from within a dense file": {40, nil, RowCount{70, false}},
		"from within gaps":         {150, nil, RowCount{10, true}},
		"from the end":             {200, nil, RowCount{0, false}},
		"deletes of one file":      {0, []manifest.Deletes{{Rows: 5, Of: "file:///dense"}}, RowCount{105, false}},
		"deletes and a start":      {40, []manifest.Deletes{{Rows: 5, Of: "file:///dense"}}, RowCount{70, true}},
		"deletes of any file":      {0, []manifest.Deletes{{Rows: 5}}, RowCount{110, true}},
	} {
		files := &manifest.Files{Data: map[int32][]manifest.File{0: data}, Deletes: c.deletes}
		if got := copiedRowsFrom(files, 0, c.start); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
