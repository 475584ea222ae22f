package topicstats

import (
	"encoding/json"
	"slices"
	"testing"
)

func TestAnEntryKeepsSizesAndNumbers(t *testing.T) {
	record := Record{Key: []byte("42"), Value: []byte("007"), Timestamp: 1780000000000}

	got := Entries(Method{}, []Record{record})[0].fields()

	if want := []string{"value", "xxx", "key", "42", "timestamp", "1780000000000"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzAcceptedEntriesAreBounded(f *testing.F) {
	for _, seed := range []string{
		`[[{"name":"value","size":3},{"name":"key","number":1}]]`, `[[]]`, `[[{"size":-1}]]`,
		`[[{"size":9223372036854775807},{"size":9223372036854775807}]]`, `[[{"size":16000000}],[{"size":16000000}]]`,
	} {
		f.Add([]byte(seed))
	}

	f.Fuzz(func(t *testing.T, encoded []byte) {
		var entries []Entry
		if json.Unmarshal(encoded, &entries) != nil || checkEntries(entries) != nil {
			return
		}

		size := 0
		for _, entry := range entries {
			for _, argument := range entry.fields() {
				size += len(argument)
			}
		}
		const numberBytes = scratchRecords * maxFields * len("-9223372036854775808")
		if size > scratchBytes+numberBytes {
			t.Errorf("the entries take %d bytes", size)
		}
	})
}
