package tablescmd

import (
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/health/inspect"
)

func TestALargeTablesDescriptionEndsWithItsHints(t *testing.T) {
	d := &inspect.Description{
		Table: &inspect.Table{},
		Data:  slices.Repeat([]inspect.File{{Location: "a.parquet"}}, 50),
		Hints: []inspect.Hint{{Message: "a hint", Fix: "a fix"}},
	}

	var out strings.Builder
	if err := (printer{out: &out}).one(d); err != nil {
		t.Fatal(err)
	}

	text := out.String()
	if strings.Count(text, "a.parquet") != 50 || !strings.HasSuffix(text, "fix: a fix\n") {
		t.Errorf("want 50 files and then the hint:\n%s", text)
	}
}
