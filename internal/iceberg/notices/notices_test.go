package notices

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// withValues returns a set that has met a field's values one after the other.
func withValues(field string, values ...string) *typedcolumns.Set {
	s := typedcolumns.NewEmptySet("", typedcolumns.Limits{Columns: 10, NameBytes: 100})
	for _, v := range values {
		s.Learn(slices.Values([][]byte{fmt.Appendf(nil, `{%q:%s}`, field, v)}))
	}
	return s
}

// withMixedText returns a table whose only field is text, and has as many numbers as other values.
func withMixedText(set *typedcolumns.Set) *Table {
	table := &Table{Topic: "t", Columns: set.Columns()}
	id := table.Columns[0].ID
	table.Misfits.CountHeld(id, 20)
	table.Misfits.Count(typedcolumns.Misfit{Cause: typedcolumns.NumberAsText, Column: id}, 10)
	return table
}

func TestAFieldsNameStaysTextInThePrintedCommand(t *testing.T) {
	const field = `it's $HOME; "km"`
	table := withMixedText(withValues(field, `"far"`))

	_, word, _ := strings.Cut(table.Warnings()[0].Choices[0].Command, "--append-config ")
	got, err := exec.Command("sh", "-c", "printf %s "+word).Output()

	if want := declaredColumns + "=" + field + ":double"; err != nil || string(got) != want {
		t.Errorf("the shell read %q (%v), want %q", got, err, want)
	}
}

func TestAnyDeclarationEndsTheWarningAboutText(t *testing.T) {
	for declared, want := range map[string]int{"": 1, "long": 0, "string": 0} {
		set := withValues("km", `"far"`)
		set.Declare([]topicconfig.Declaration{{Field: "km", Type: declared}})

		if got := withMixedText(set.Promoted()).Warnings(); len(got) != want {
			t.Errorf("declared as %q: %v", declared, got)
		}
	}
}

func TestEachRefusalCanBeAccepted(t *testing.T) {
	table := Table{Topic: "t", Mirror: true, Columns: withValues("km", "1").Columns()}
	table.Misfits.KeyForms = [2]uint32{1, 2}
	for cause := range typedcolumns.Causes {
		table.Misfits.Count(typedcolumns.Misfit{Cause: cause}, 1)
	}
	for reason := typedcolumns.NotJSON; reason < typedcolumns.Reasons; reason++ {
		table.Unfilled[reason] = 1
	}

	settings, _ := topicconfig.New(topicconfig.Options{RemoteStorage: true})
	for _, n := range table.Warnings() {
		if n.Refuses == "" {
			continue
		}
		own, err := settings.Create("t", map[string]string{
			"remote.storage.enable": "true", "remote.storage.iceberg.value.format": "auto",
			n.Choices[0].Setting: n.Choices[0].Entry,
		})
		if err != nil {
			t.Fatalf("%s: %v", n.Choices[0].Command, err)
		}
		table.Accepted = append(table.Accepted, own[topicconfig.AcceptedMisfits])
	}

	if got := table.Warnings(); len(table.Accepted) != 20 || len(got) != 1 || got[0].Reason != "no_column" {
		t.Errorf("%q leave %+v", table.Accepted, got)
	}
}

func TestAcceptingOneFieldsMisfitsLeavesTheOthers(t *testing.T) {
	set := withValues("km", "1")
	set.Learn(slices.Values([][]byte{[]byte(`{"fare":1}`)}))
	table := Table{Columns: set.Columns(), Accepted: []string{"KM:unconverted", "fare:odd"}}
	for _, c := range table.Columns {
		table.Misfits.Count(typedcolumns.Misfit{Cause: typedcolumns.Unconverted, Column: c.ID}, 1)
	}

	if got := table.Warnings(); len(got) != 1 || got[0].Column != "fare" || got[0].Refuses != RefusesComputing {
		t.Errorf("got %+v", got)
	}
}
