package crash

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/uuid"
)

func boot(n int) uuid.UUID { return uuid.UUID{4: byte(n >> 8), 5: byte(n)} }

func journalOf(t *testing.T, starts ...int) Journal {
	t.Helper()
	j := Journal(filepath.Join(t.TempDir(), "starts"))
	for _, n := range starts {
		if err := j.Add(boot(n)); err != nil {
			t.Fatal(err)
		}
	}
	return j
}

func TestAJournalFindsTheFirstStartThatRedisHasForgotten(t *testing.T) {
	for name, c := range map[string]struct {
		starts      []int
		known, want int // 0 is none
	}{
		"a first start":                    {nil, 0, 0},
		"all are known":                    {[]int{1, 2}, 2, 0},
		"a later start on another machine": {[]int{1, 2}, 3, 0},
		"two are forgotten":                {[]int{1, 2, 3}, 1, 2},
		"none is known":                    {[]int{1, 2}, 0, 1},
		"a loss before a clock went back":  {[]int{1, 9, 2}, 2, 0},
	} {
		got, found := journalOf(t, c.starts...).FirstAfter(boot(c.known))
		if got != boot(c.want) || found != (c.want > 0) {
			t.Errorf("%s: got %v and %t, want start %d", name, got, found, c.want)
		}
	}
}

func TestAJournalDropsDamageAndItsOldestStarts(t *testing.T) {
	j := journalOf(t)
	content := "\x00\x00 half a line\n"
	for n := 1; n <= maxStarts; n++ {
		content += boot(n).String() + "\n"
	}
	if err := os.WriteFile(string(j), []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}

	if err := j.Add(boot(maxStarts + 1)); err != nil {
		t.Fatal(err)
	}
	starts := j.read()
	if len(starts) != maxStarts || starts[0] != boot(2) || starts[maxStarts-1] != boot(maxStarts+1) {
		t.Errorf("the journal has %d starts, from %v to %v", len(starts), starts[0], starts[len(starts)-1])
	}
}
