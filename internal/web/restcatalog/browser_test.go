package restcatalog

import (
	"fmt"
	"strings"
	"testing"
)

func TestWebPagesCannotCommit(t *testing.T) {
	w := newFixture(t, Settings{}, "events")
	for header, want := range map[string]int{
		"Content-Type: Text/Plain; charset=utf-8":         415,
		"Content-Type: application/x-www-form-urlencoded": 415,
		"Content-Type: multipart/form-data; boundary=x":   415,
		"Content-Type: application/json; charset=UTF-8":   200,
	} {
		value := fmt.Sprintf("%q", header)
		got := w.send("POST", events,
			`{"requirements":[],"updates":[{"action":"set-properties","updates":{"sent":`+value+`}}]}`, header)
		if applied := strings.Contains(w.send("GET", events, "").body, value); got.status != want ||
			applied != (want == 200) {
			t.Errorf("%s: status %d, applied %t; want %d", header, got.status, applied, want)
		}
	}
}
