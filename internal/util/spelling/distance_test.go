package spelling

import (
	"strings"
	"testing"
)

func TestDistanceCountsEdits(t *testing.T) {
	long := strings.Repeat("a", 1000)
	for _, c := range []struct {
		a, b string
		want int
	}{
		{"", "", 0}, {"port", "port", 0}, {"", "port", 4}, {"bakup", "backup", 1}, {"kitten", "sitting", 3}, {long, "a", 1000},
	} {
		if got, back := Distance(c.a, c.b), Distance(c.b, c.a); got != c.want || back != c.want {
			t.Errorf("%.10q and %q: got %d and %d, want %d", c.a, c.b, got, back, c.want)
		}
	}
}
