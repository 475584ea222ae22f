package life

import (
	"errors"
	"fmt"
)

// row is a record as a consumer or a query gets it.
type row struct {
	offset    int64
	timestamp int64 // in milliseconds
	key       string
	value     string // null for a tombstone
	fields    string // the typed columns; empty in the log
}

const null = "NULL"

type presence int

const (
	required presence = iota
	optional
	leaving // korvet removes it in the background, and the test waits for that
)

type expected struct {
	row
	presence   presence
	mayBeEmpty bool // the value may have been dropped
}

// errPending marks a state that korvet must leave by itself. Any other error is a failure.
var errPending = errors.New("not yet")

func pending(format string, args ...any) error {
	return fmt.Errorf("%w: %s", errPending, fmt.Sprintf(format, args...))
}

func (r *record) logRow() row {
	value := string(r.value())
	if r.tombstone {
		value = null
	}
	return row{offset: r.offset, timestamp: r.timestamp(), key: r.key(), value: value}
}

func (r *record) tableRow() row {
	result := r.logRow()
	result.fields = fmt.Sprint(r.n, " ", r.customer, " ", -r.n)
	if r.tombstone {
		result.fields = null + " " + null + " " + null
	}
	return result
}

// expectLog returns what a consumer with read_committed gets.
func (t *topic) expectLog(p *partition) []expected {
	latest := p.latest(p.end())

	var want []expected
	for _, r := range p.records {
		superseded := t.compacted() && latest[r.customer] != r.offset
		e := expected{row: r.logRow()}
		switch {
		case r.offset < p.logStart:
			continue
		case r.deleted:
			e.presence = leaving
		case superseded || r.spare:
			e.presence = optional
		}
		want = append(want, e)
	}
	return want
}

// expectRows returns the rows of a table that has been copied up to end.
func (t *topic) expectRows(p *partition, end int64) []expected {
	latest := p.latest(end)

	var want []expected
	for _, r := range p.records {
		compactedAway := t.compacted() && (r.tombstone || latest[r.customer] != r.offset)
		e := expected{row: r.tableRow(), mayBeEmpty: t.dropsValues && r.offset < p.logStart && !r.tombstone}
		switch {
		case r.offset >= end || r.deleted || r.hidden:
			continue
		case compactedAway && !t.compacting:
			continue
		case compactedAway || r.offset < p.tableStart:
			e.presence = leaving
		case r.spare:
			e.presence = optional
		}
		want = append(want, e)
	}
	return want
}

// expectLive returns the rows of a live table, which never has a trimmed record. A compacted one also hides the row of a
// key that has moved to an added partition.
func (t *topic) expectLive(p *partition) []expected {
	successors := t.successorsOf(p)

	var want []expected
	for _, e := range t.expectRows(p, p.end()) {
		isCertain, hasMoved := successors[e.offset]
		if e.offset < p.trimmed || isCertain {
			continue
		}
		if hasMoved && e.presence == required {
			e.presence = optional
		}
		want = append(want, e)
	}
	return want
}

// successorsOf has an entry for the offset of each record whose key has a later record in another partition. It is true if
// that record certainly still exists. A key moves only between two steps, so the records' numbers give their order.
func (t *topic) successorsOf(p *partition) map[int64]bool {
	successors := map[int64]bool{}
	for _, other := range t.partitions {
		if other == p || !t.compacted() {
			continue
		}

		latest := map[string]record{}
		for _, r := range other.records {
			latest[r.key()] = r
		}
		for _, r := range p.records {
			later := latest[r.key()]
			mayBeGone := later.doubtful || later.deleted || later.hidden || later.spare || later.tombstone
			mayHaveExpired := later.offset < max(other.logStart, other.trimmed, other.expendable)
			if later.n > r.n {
				successors[r.offset] = successors[r.offset] || (!mayBeGone && !mayHaveExpired)
			}
		}
	}
	return successors
}

// compareRows compares two lists that are in the order of their offsets. It returns errPending if they differ only in
// rows that are leaving.
func compareRows(want []expected, got []row) error {
	for i := 1; i < len(got); i++ {
		if got[i].offset <= got[i-1].offset {
			return fmt.Errorf("offset %d follows offset %d", got[i].offset, got[i-1].offset)
		}
	}

	var lingering error
	for _, e := range want {
		if len(got) > 0 && got[0].offset < e.offset {
			break
		}

		present := len(got) > 0 && got[0].offset == e.offset
		if !present && e.presence == required {
			return fmt.Errorf("missing: %+v", e.row)
		}
		if !present {
			continue
		}

		if e.mayBeEmpty && got[0].value == "" {
			e.value = ""
		}
		if got[0] != e.row {
			return fmt.Errorf("got %+v, want %+v", got[0], e.row)
		}
		if e.presence == leaving {
			lingering = pending("still there: %+v", e.row)
		}
		got = got[1:]
	}

	if len(got) > 0 {
		return fmt.Errorf("must not be there: %+v", got[0])
	}
	return lingering
}
