package demo

import (
	"context"
	"slices"
	"strconv"
	"strings"
)

const (
	rollupName = "events_per_minute"

	createRollup = "CREATE MATERIALIZED VIEW IF NOT EXISTS " + rollupName + " WITH (key = 'minute', refresh = '5s') AS " +
		"SELECT date_trunc('minute', time) AS minute, count(*) AS events FROM " + Topic + " GROUP BY 1"
	readRollup = "SELECT strftime(minute, '%H:%M'), events FROM " + rollupName + " ORDER BY minute DESC LIMIT 3"
)

// refreshRollup creates the rollup unless it has been read before, and reads its newest minutes. The demo can do without it,
// so a failure only hides it.
func (q *liveQuery) refreshRollup(ctx context.Context, broker string) {
	var err error
	if len(q.latest().minutes) == 0 {
		_, err = runSQL(ctx, broker, createRollup)
	}

	var answer sqlAnswer
	if err == nil {
		answer, _ = runSQL(ctx, broker, readRollup)
	}
	slices.Reverse(answer.Rows)

	q.mu.Lock()
	defer q.mu.Unlock()
	q.result.minutes = answer.Rows
}

// rollupText returns the rollup's name and its newest minutes, or "" if there are none.
func (r queryResult) rollupText() string {
	if len(r.minutes) == 0 {
		return ""
	}

	parts := []string{rollupName}
	for _, row := range r.minutes {
		count, _ := strconv.ParseInt(row[1], 10, 64) // It is a count.
		parts = append(parts, cut(row[0], 5)+" "+grouped(count))
	}
	return strings.Join(parts, "   ")
}
