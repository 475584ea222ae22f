package checker

import (
	"slices"
	"testing"
)

func TestPlantedTransactionFaultsAreFound(t *testing.T) {
	var history []Transfer
	for i, d := range []Decision{Committed, Aborted, InDoubt, InDoubt} {
		history = append(history, Transfer{[]Posting{{i, 0, -5}, {i, 1, 5}}, d})
	}
	committed, aborted, inDoubt := history[0].Postings, history[1].Postings, history[2].Postings
	right := slices.Concat(committed, inDoubt)
	for name, c := range map[string]struct {
		read []Posting
		want []TransferFault
	}{
		"no fault":          {right, nil},
		"aborted read":      {slices.Concat(right, aborted[:1]), []TransferFault{{AbortedRead, 1, "table"}}},
		"lost write":        {inDoubt, []TransferFault{{LostWrite, 0, "table"}}},
		"readers disagree":  {committed, []TransferFault{{LostWrite, 2, "table"}}},
		"torn commit":       {right[1:], []TransferFault{{Torn, 0, "table"}}},
		"torn and in doubt": {right[:3], []TransferFault{{Torn, 2, "table"}}},
		"posted twice":      {slices.Concat(right, committed[:1]), []TransferFault{{Duplicated, 0, "table"}}},
		"wrong amount":      {slices.Concat(right, []Posting{{0, 0, 7}}), []TransferFault{{Unsent, 0, "table"}}},
	} {
		if got := CheckTransfers(history, map[string][]Posting{"live": right, "table": c.read}); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
