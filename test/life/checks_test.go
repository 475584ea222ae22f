package life

import (
	"errors"
	"reflect"
	"slices"
	"testing"
)

// sampleTopic has the keys a, b, a, b at the offsets 0, 1, 3 and 4. Offset 2 is a marker, and offset 4 a tombstone.
func sampleTopic(policy string) (*topic, *partition) {
	p := &partition{records: []record{
		{offset: 0, n: 1, customer: "a"},
		{offset: 1, n: 2, customer: "b"},
		{offset: 3, n: 3, customer: "a"},
		{offset: 4, n: 4, customer: "b", tombstone: true},
	}}
	return &topic{policy: policy, partitions: []*partition{p}}, p
}

func tableRows(p *partition, indexes ...int) (rows []row) {
	for _, i := range indexes {
		rows = append(rows, p.records[i].tableRow())
	}
	return rows
}

func verdict(err error) string {
	switch {
	case err == nil:
		return "equal"
	case errors.Is(err, errPending):
		return "pending"
	}
	return "different"
}

func TestComparisonFindsEveryKindOfDifference(t *testing.T) {
	sample, p := sampleTopic("delete")
	changed := func(change func(*row)) []row {
		rows := tableRows(p, 0, 1, 2, 3)
		change(&rows[1])
		return rows
	}

	must(t, compareRows(sample.expectRows(p, 5), tableRows(p, 0, 1, 2, 3)))
	for name, got := range map[string][]row{
		"no rows":             nil,
		"first is lost":       tableRows(p, 1, 2, 3),
		"last is lost":        tableRows(p, 0, 1, 2),
		"repeated":            tableRows(p, 0, 1, 1, 2, 3),
		"reordered":           tableRows(p, 0, 2, 1, 3),
		"unknown in a gap":    slices.Insert(tableRows(p, 0, 1, 2, 3), 2, row{offset: 2}),
		"unknown at the end":  append(tableRows(p, 0, 1, 2, 3), row{offset: 5}),
		"other offset":        changed(func(r *row) { r.offset = 2 }),
		"other key":           changed(func(r *row) { r.key = "c" }),
		"other timestamp":     changed(func(r *row) { r.timestamp++ }),
		"empty value":         changed(func(r *row) { r.value = "" }),
		"other typed columns": changed(func(r *row) { r.fields = null }),
	} {
		if result := verdict(compareRows(sample.expectRows(p, 5), got)); result != "different" {
			t.Errorf("%s: %s", name, result)
		}
	}
}

func TestATrimmedRowMayLingerButNotReturn(t *testing.T) {
	sample, p := sampleTopic("delete")
	all, rest := tableRows(p, 0, 1, 2, 3), tableRows(p, 1, 2, 3)
	p.logStart = 1
	p.tableStart = 1

	got := []string{verdict(compareRows(sample.expectRows(p, 5), all)), verdict(compareRows(sample.expectRows(p, 5), rest))}
	sample.settle()
	got = append(got, verdict(compareRows(sample.expectRows(p, 5), all)))

	if want := []string{"pending", "equal", "different"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if sample.adoptStart(p, 0) == nil || sample.adoptStart(p, 2) == nil {
		t.Error("a log start has moved without a reason")
	}
}

func TestACompactedTableHasTheLatestRowsBelowItsEnd(t *testing.T) {
	sample, p := sampleTopic("compact")
	for _, c := range []struct {
		end  int64
		rows []int
		want string
	}{
		{2, []int{0, 1}, "equal"},
		{5, []int{2}, "equal"},
		{5, []int{0, 2}, "different"},
		{5, []int{1, 2}, "different"},
		{5, []int{2, 3}, "different"},
	} {
		if got := verdict(compareRows(sample.expectRows(p, c.end), tableRows(p, c.rows...))); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestAPartOfADoubtfulTransactionRequiresAllOfIt(t *testing.T) {
	first := &partition{records: []record{{offset: 0, transaction: 1, doubtful: true}, {offset: 1, doubtful: true}}}
	second := &partition{records: []record{{offset: 0, transaction: 1, doubtful: true}, {offset: 2, transaction: 2, doubtful: true}}}
	resolve([]*topic{{partitions: []*partition{first, second}}}, map[*partition][]row{first: {{offset: 0}}, second: nil})

	want := []record{{offset: 0, transaction: 1}}
	if !slices.Equal(first.records, want) || !slices.Equal(second.records, want) {
		t.Errorf("the model has %+v and %+v, want %+v in both", first.records, second.records, want)
	}
}

func TestAPlanFollowsFromItsSeedAndTakesEveryAction(t *testing.T) {
	plan := newPlan(7, 3)
	if !reflect.DeepEqual(plan, newPlan(7, 3)) || formatPlan(plan) == formatPlan(newPlan(8, 3)) {
		t.Error("the plan is not a function of the seed")
	}

	for _, a := range actions {
		if !slices.ContainsFunc(plan, func(s step) bool { return s.action.name == a.name }) {
			t.Errorf("the plan lacks %q", a.name)
		}
	}
}

func TestAPartOfAPlanCanBeSelected(t *testing.T) {
	plan := newPlan(0, 1)
	steps, err := selectSteps(plan, "17,1-3,4")
	must(t, err)
	if got := formatNumbers(steps); got != "1-4,17" || steps[4] != plan[16] {
		t.Errorf("selected %s", got)
	}

	for _, text := range []string{"0", "3-2", "1-999", "x", "1,"} {
		if _, err := selectSteps(plan, text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
