package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/admin/inspect"
)

func TestALargeTablesDescriptionListsFewFilesAndEndsWithItsHints(t *testing.T) {
	d := &tableDescription{
		Table: &inspect.Table{},
		Data:  slices.Repeat([]inspect.File{{Location: "a.parquet"}}, 50),
		Hints: []inspect.Hint{{Message: "a hint", Fix: "a fix"}},
	}
	for all, want := range map[bool]int{false: 20, true: 50} {
		var out strings.Builder
		if err := (tablesPrinter{out: &out, allFiles: all}).one(d); err != nil {
			t.Fatal(err)
		}

		text := out.String()
		countsRest := strings.Contains(text, "and 30 more, which --all lists")
		if strings.Count(text, "a.parquet") != want || countsRest == all || !strings.HasSuffix(text, "fix: a fix\n") {
			t.Errorf("want %d files and then the hint:\n%s", want, text)
		}
	}
}
