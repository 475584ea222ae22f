package refresh

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
)

const (
	// maxPeriods bounds the memory of a view. One with more periods is computed whole.
	maxPeriods = 200_000
	// maxListedPeriods is how many a refresh names. If more have changed, it computes everything.
	maxListedPeriods = 2000
)

// period is the value of a view's time column in Unix µs, or that of its hour if the view is no rollup.
type period int64

// nullPeriod stands for NULL.
const nullPeriod period = math.MinInt64 + 1

// memory is what a refresh leaves for the next one. It describes the sources and the view's topic as that refresh left them.
type memory struct {
	sources map[string]*source
	own     overlay.Position
	rows    int64 // of the view

	// ledgers has the periods of each of the plan's drivers. It is nil if the view cannot be computed by periods.
	ledgers []ledger
	// hasTooManyPeriods keeps later refreshes from counting them again.
	hasTooManyPeriods bool
	final             map[period]bool
}

// noteWrite takes the topic's log after the commit, which counts only if there were changes.
func (m *memory) noteWrite(work scope, counts tally, end overlay.Log) {
	if work.isEverything {
		m.rows = counts.before
		m.final = map[period]bool{}
	}
	m.rows += counts.inserted - counts.deleted
	maps.DeleteFunc(m.final, func(p period, _ bool) bool { return work.periods[p] })
	maps.Copy(m.final, counts.final)

	if counts.changes() > 0 {
		m.own.Logs = []overlay.Log{end}
	}
}

// scope is the part of a view that a refresh computes.
type scope struct {
	isEverything bool
	periods      map[period]bool
	// ledgers has the drivers' periods as they are now.
	ledgers []ledger
	// arrivals counts the new records of each period, as far as that is known.
	arrivals map[period]int64
}

func (s scope) isEmpty() bool { return !s.isEverything && len(s.periods) == 0 }

func (s scope) recordsIn(periods map[period]bool) (records int64) {
	for p := range periods {
		records += s.arrivals[p]
	}
	return records
}

// growth says how a table differs from an earlier state of it.
type growth int

const (
	same     growth = iota // It has the same rows.
	appended               // It has all of the earlier rows, and others at later offsets.
	thinned                // It may also have lost rows.
	replaced               // An offset may have another record than before.
)

func growthOf(before, now overlay.Position) growth {
	if len(now.Logs) != len(before.Logs) {
		return replaced
	}

	g := same
	if now.Version != before.Version {
		g = thinned
	}
	for i, log := range now.Logs {
		was := before.Logs[i]
		switch {
		case log.History != was.History && was.End > 0, log.End < was.End:
			return replaced
		case log.Start != was.Start || log.Trimmed != was.Trimmed || log.Missed != was.Missed, log.End > was.End && now.IsCompacted:
			g = max(g, thinned)
		case log.End > was.End:
			g = max(g, appended)
		}
	}
	return g
}

// findScope returns what must be computed, and the memory for after that. The earlier memory may be nil, and is used up.
func (j *job) findScope(ctx context.Context, before *memory) (scope, *memory, error) {
	next := &memory{sources: j.sources, own: j.own.position}
	if before == nil || j.plan.isVolatile {
		return j.everything(ctx, next)
	}
	next.rows = before.rows
	next.final = before.final
	next.hasTooManyPeriods = before.hasTooManyPeriods

	isIntact, err := j.isIntact(ctx, before)
	if err != nil {
		return scope{}, nil, err
	} else if !isIntact {
		return j.everything(ctx, next)
	}

	needsEverything := false
	for name, s := range j.sources {
		g := growthOf(before.sources[name].position, s.position)
		if g == replaced {
			return j.everything(ctx, next)
		}

		isDriver := slices.ContainsFunc(j.plan.drivers, func(d driver) bool { return d.table == name })
		needsEverything = needsEverything || (g != same && (!isDriver || before.ledgers == nil))
	}

	work, err := j.changedPeriods(ctx, before)
	work.isEverything = needsEverything || len(work.periods) > maxListedPeriods
	next.keepLedgers(work.ledgers)
	return work, next, err
}

// isIntact reports whether the view's table has the rows that the last refresh left in it. A query engine may have deleted some.
func (j *job) isIntact(ctx context.Context, before *memory) (bool, error) {
	was, now := before.own.Logs, j.own.position.Logs
	if len(was) != 1 || len(now) != 1 || was[0].End != now[0].End || was[0].History != now[0].History {
		return false, nil
	}
	if before.own.Version == j.own.position.Version {
		return true, nil
	}

	rows, err := j.countRows(ctx, j.view.Name)
	return rows == before.rows, err
}

// everything takes stock of the drivers' periods, so that the next refresh can compute fewer.
func (j *job) everything(ctx context.Context, next *memory) (scope, *memory, error) {
	work := scope{isEverything: true}
	if j.plan.obstacle != "" || j.plan.isVolatile || next.hasTooManyPeriods {
		return work, next, nil
	}

	var ledgers []ledger
	for _, d := range j.plan.drivers {
		l, err := j.readLedger(ctx, d, "true")
		if err != nil {
			return scope{}, nil, err
		}
		ledgers = append(ledgers, l)
	}
	next.keepLedgers(ledgers)
	return work, next, nil
}

func (m *memory) keepLedgers(ledgers []ledger) {
	m.ledgers = ledgers
	if slices.ContainsFunc(ledgers, func(l ledger) bool { return len(l) > maxPeriods }) {
		m.ledgers = nil
		m.hasTooManyPeriods = true
	}
}

// changedPeriods finds the periods that have gained or lost rows.
//
// New rows are those beyond the earlier ends, which lie in the newest files. Lost rows leave no trace, so they are found by
// counting: if the table has fewer rows than the ledger, so has each period that lost one.
func (j *job) changedPeriods(ctx context.Context, before *memory) (scope, error) {
	work := scope{periods: map[period]bool{}, ledgers: before.ledgers, arrivals: map[period]int64{}}
	for i, l := range work.ledgers {
		d := j.plan.drivers[i]
		was, now := before.sources[d.table], j.sources[d.table]

		if condition := now.isAfter(was.position); condition != "" {
			added, err := j.readLedger(ctx, d, condition)
			if err != nil {
				return work, err
			}
			for p, e := range added {
				l[p] = l[p].plus(e)
				work.periods[p] = true
				work.arrivals[p] += e.rows
			}
		}

		if growthOf(was.position, now.position) == thinned {
			var err error
			work.ledgers[i], err = j.recount(ctx, d, l, work.periods)
			if err != nil {
				return work, err
			}
			if isTrimmed(was.position, now.position) { // That also deletes rows which had expired, and so ends their periods.
				maps.Copy(work.periods, before.final)
			}
		}
	}
	return work, nil
}

func isTrimmed(before, now overlay.Position) bool {
	return !slices.EqualFunc(before.Logs, now.Logs, func(a, b overlay.Log) bool { return a.Trimmed == b.Trimmed })
}

// recount returns a driver's true ledger, and adds the periods in which that differs from the expected one to a set.
func (j *job) recount(ctx context.Context, d driver, expected ledger, differing map[period]bool) (ledger, error) {
	rows, err := j.countRows(ctx, d.table)
	if err != nil || rows == expected.rows() {
		return expected, err
	}

	actual, err := j.readLedger(ctx, d, "true")
	for _, l := range []ledger{expected, actual} {
		for p := range l {
			if actual[p].rows != expected[p].rows {
				differing[p] = true
			}
		}
	}
	return actual, err
}
