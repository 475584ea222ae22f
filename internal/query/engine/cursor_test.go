package engine

import (
	"errors"
	"io"
	"strconv"
	"testing"

	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security"
)

func openCursor(t *testing.T, e *Engine, query string) *Cursor {
	t.Helper()
	c, err := e.Open(as(t, "ann"), Query{Text: query})
	check(t, err)
	t.Cleanup(c.Close)
	return c
}

func TestWideSortedRowsRunOnceAndKeepTheirOrder(t *testing.T) {
	const query = "SELECT i, repeat('x', 2000) || i FROM (SELECT 149999 - range AS i FROM range(150000) ORDER BY i)"
	e := newEngine(t)
	c := openCursor(t, e, query)

	for i := range 150_000 {
		cells, err := c.Next()
		check(t, err)
		if string(cells[0]) != strconv.Itoa(i) {
			t.Fatalf("row %d is %s", i, cells[0])
		}
	}
	if _, err := c.Next(); !errors.Is(err, io.EOF) {
		t.Errorf("after the last row: %v", err)
	}
	if e.sizes.lookUp(security.User("ann"), query) != small {
		t.Error("the query has run out of memory")
	}
}

func TestOnlyHalfOfTheSlotsDeliverRowsBeyondTheTimeout(t *testing.T) {
	const endlessRows = "FROM range(1e18::BIGINT) WHERE range % 100 = 0"
	e := newEngine(t, func(s *Settings) {
		s.TimeoutMs = 5000
		s.Concurrent = 3
	})

	ended := make(chan error, 2)
	for range 2 {
		c := openCursor(t, e, endlessRows)
		go func() {
			var err error
			for err == nil {
				_, err = c.Next()
			}
			ended <- err
		}()
	}

	if failed := errorOf(<-ended); failed.Kind != Timeout {
		t.Errorf("the first to end: %v", failed)
	}
	redistest.Eventually(t, "one query", func() bool { return len(e.Running()) == 1 })
	survivor := awaitQuery(t, e, "a query beyond its timeout", func(q result.Running) bool { return q.AgeMs > 7000 })
	e.Stop(survivor.ID, "bob")
	if failed := errorOf(<-ended); failed.Kind != Stopped {
		t.Errorf("the second to end: %v", failed)
	}
}

func TestQueriesThatMayRunLongTakeTurnsBeyondTheTimeout(t *testing.T) {
	const endless = "SELECT sum(range) FROM range(1e18::BIGINT)"
	e := newEngine(t, func(s *Settings) {
		s.TimeoutMs = 5000
		s.Concurrent = 3
	})

	ended := make(chan error, 2)
	for range 2 {
		go func() {
			_, err := e.Open(as(t, "ann"), Query{Text: endless, MayRunLong: true})
			ended <- err
		}()
	}

	// Streams share one slot here. The second query gets it once the first has ended.
	waiting := awaitQuery(t, e, "a query that waits again", func(q result.Running) bool { return q.State == result.StateWaiting && q.AgeMs > 5000 })
	first := awaitQuery(t, e, "a query beyond its timeout", func(q result.Running) bool { return q.ID != waiting.ID })
	e.Stop(first.ID, "bob")
	awaitQuery(t, e, "a second attempt beyond its timeout", func(q result.Running) bool { return q.ID == waiting.ID && q.AgeMs > 16_000 })
	e.Stop(waiting.ID, "bob")

	for range 2 {
		if failed := errorOf(<-ended); failed.Kind != Stopped {
			t.Error(failed)
		}
	}
}
