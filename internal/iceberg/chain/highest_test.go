package chain

import (
	"errors"
	"slices"
	"testing"
)

// withVersions returns a new process's chain on a table of which only some of five versions exist, and the fifth.
func withVersions(t *testing.T, kept ...int64) (*Chain, *Version) {
	t.Helper()
	c := newChain(t)
	v := create(t, c)
	for v.Number < 5 {
		next, err := c.Commit(t.Context(), v, with(t, v, "n", "x"))
		if err == nil && !slices.Contains(kept, v.Number) {
			err = c.Store.Delete(t.Context(), []string{v.Location})
		}
		if err != nil {
			t.Fatal(err)
		}
		v = next
	}
	return &Chain{Store: c.Store, Hint: &memHint{}, Location: c.Location, Now: c.Now}, v
}

func expectVersions(t *testing.T, c *Chain, want ...int64) {
	t.Helper()
	got, err := c.listNumbers(t.Context())
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("versions %v, %v; want %v", got, err, want)
	}
}

func commitOnCurrent(t *testing.T, c *Chain) error {
	t.Helper()
	v, err := c.Current(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.Commit(t.Context(), v, with(t, v, "n", "y"))
	return err
}

func TestATableWithoutItsFirstVersionIsNotCreatedAgain(t *testing.T) {
	c, v := withVersions(t, 5)
	if _, err := c.Create(t.Context(), v.Metadata); !errors.Is(err, ErrConflict) {
		t.Errorf("%v, want ErrConflict", err)
	}
	expectVersions(t, c, 5)
}

func TestNoCommitEntersAGap(t *testing.T) {
	c, _ := withVersions(t, 1, 2, 5)
	if err := c.Store.Delete(t.Context(), []string{c.hintFile()}); err != nil {
		t.Fatal(err)
	}

	for range 2 {
		if err := commitOnCurrent(t, c); !errors.Is(err, ErrGap) {
			t.Errorf("%v, want ErrGap", err)
		}
	}
	expectVersions(t, c, 1, 2, 5)
}

func TestARewoundHintDoesNotLeadACommitIntoAGap(t *testing.T) {
	c, _ := withVersions(t, 1, 2, 5)
	for range 2 { // before and after this process has committed
		c.Hint.(*memHint).n.Store(2)
		if err := commitOnCurrent(t, c); !errors.Is(err, ErrConflict) {
			t.Errorf("%v, want ErrConflict", err)
		}
		if err := commitOnCurrent(t, c); err != nil {
			t.Error(err)
		}
	}
	expectVersions(t, c, 1, 2, 5, 6, 7)
}

func TestOnlyTheFirstCommitListsTheVersions(t *testing.T) {
	w := newCountedChain(t)
	w.recent(1, 2)

	var requests []int
	for range 3 {
		w.commits(w.Chain)
		requests = append(requests, len(w.counting.Take()))
	}
	if want := []int{6, 5, 5}; !slices.Equal(requests, want) {
		t.Errorf("requests %v, want %v", requests, want)
	}
}
