package tablecheck

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/jsonscan"
)

// The table chooses a new column's type from many records at once, so "" followed by 5 gives a long. The model sees one
// record at a time. To reach the same result, it sets such blank values aside until it has seen more records.

// withoutBlanks returns a JSON object without the members whose text means missing, and notes their names. It returns
// any other value as it is.
func (t *Table) withoutBlanks(value []byte) []byte {
	kept := []byte{'{'}
	isObject := jsonscan.Members(value, func(name, raw []byte) {
		quoted, _ := json.Marshal(string(name)) // Strings cannot fail to encode.
		isBlank := raw[0] == '"' && meansMissing(raw)
		hasRoom := len(t.blanks) < t.limits.Columns && len(name) <= t.limits.NameBytes
		if !isBlank || !hasRoom {
			kept = fmt.Appendf(kept, "%s:%s,", quoted, raw)
		} else if !slices.Contains(t.blanks, string(quoted)) {
			t.blanks = append(t.blanks, string(quoted))
		}
	})
	if !isObject {
		return value
	}
	return append(kept[:max(1, len(kept)-1)], '}')
}

// learnBlanks adds the columns of the fields that have had only blank values.
func (t *Table) learnBlanks() {
	var objects [][]byte
	for _, name := range t.blanks {
		objects = append(objects, fmt.Appendf(nil, `{%s:""}`, name))
	}

	t.blanks = nil
	if t.set.Learn(slices.Values(objects)) {
		t.refresh()
	}
}
