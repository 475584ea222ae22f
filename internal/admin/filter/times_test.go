package filter

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestNumbersThatAreNoTimesAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		`timestamp > 2027`: "1970-01-01", `"15" < timestamp`: "1970-01-01", `timestamp < 1780000000`: "1970-01-21",
		`date(value.at) >= 2027`: "1970-01-01", `timestamp > date(15)`: "1970-01-01", `timestamp > 2027-01-10`: "in quotes",
	} {
		if _, err := Compile(text, now); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestTimesAreComparedWithNumbersAndText(t *testing.T) {
	r := &kgo.Record{Timestamp: now, Value: []byte(order)}
	for _, text := range []string{
		`timestamp > 0`, `timestamp == 1769846400000`, `timestamp % 1000 == 0`, `timestamp - date(value.at) > 5000`,
		`timestamp > 1769846400000 - 5`, `date(value.at) > "2026-01-30"`, `date(value.quoted) == null`,
	} {
		if got, err := evaluate(t, t.Context(), text, r); !got || err != nil {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
}
