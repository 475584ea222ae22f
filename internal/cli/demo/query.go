package demo

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// shownQuery has a row for each of the shop's shownRows types of events.
	shownQuery = "SELECT type, count(*) AS events FROM " + Topic + " GROUP BY 1 ORDER BY 2 DESC"
	shownRows  = 4

	queryPause   = time.Second
	queryTimeout = time.Minute
)

// Installer gets DuckDB, unless it is there already. It reports each step to progress.
type Installer func(ctx context.Context, progress func(status string)) error

// liveQuery repeats shownQuery through the SQL API. It is safe for concurrent use.
type liveQuery struct {
	brokers []string // their HTTP addresses; it moves on to the next when one fails
	// hasRollup adds a materialized view, once the query works. It must be set before run.
	hasRollup bool

	mu     sync.Mutex
	result queryResult
}

// queryResult is what the view shows of the query.
type queryResult struct {
	broker string
	rows   [][2]string // of the last success
	took   time.Duration
	note   string // why there are no rows, or why they are old

	minutes [][2]string // of the rollup, the oldest first
}

func newLiveQuery(brokers ...string) *liveQuery {
	return &liveQuery{brokers: brokers, result: queryResult{broker: brokers[0], note: "waiting for the first records"}}
}

func (q *liveQuery) latest() queryResult {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.result
}

func (q *liveQuery) note(text string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.result.note = text
}

// run installs DuckDB and then queries until ctx ends. It also does so after a failed installation, because the viewer
// may install DuckDB in another way. The table has no columns until hasRecords.
func (q *liveQuery) run(ctx context.Context, install Installer, hasRecords func() bool) {
	installErr := install(ctx, q.note)

	pause := queryPause
	for failures := 0; wait.Sleep(ctx, pause); {
		if !hasRecords() {
			continue
		}

		began := time.Now()
		broker := q.brokers[failures%len(q.brokers)]
		err := q.refresh(ctx, broker)
		if err == nil && q.hasRollup {
			q.refreshRollup(ctx, broker)
		}
		pause = max(queryPause, 2*time.Since(began)) // A large table leaves most of the time to the traffic.

		if errors.Is(err, errSQLOff) {
			err = cmp.Or(installErr, err)
		}
		if err != nil && ctx.Err() == nil {
			failures++
			q.note(err.Error())
		}
	}
}

var errSQLOff = errors.New("SQL is off")

func (q *liveQuery) refresh(ctx context.Context, broker string) error {
	answer, err := runSQL(ctx, broker, shownQuery)
	if err != nil {
		return err
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	took := time.Duration(answer.ElapsedMs) * time.Millisecond
	q.result = queryResult{broker: broker, rows: answer.Rows, took: took, minutes: q.result.minutes}
	return nil
}

// sqlAnswer is a response of the SQL API with two columns of text.
type sqlAnswer struct {
	Rows      [][2]string
	ElapsedMs int64 `json:"elapsed_ms"`
	Error     struct{ Message string }
}

// runSQL returns up to shownRows rows.
func runSQL(ctx context.Context, broker, statement string) (answer sqlAnswer, _ error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	body, _ := json.Marshal(map[string]any{"query": statement, "max_rows": shownRows}) // These always encode.
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+broker+"/api/v1/sql", bytes.NewReader(body))
	if err != nil {
		return answer, err
	}
	request.Header.Set("Content-Type", "application/json")

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return answer, fmt.Errorf("%s does not answer", broker)
	}
	defer func() { _ = response.Body.Close() }()

	err = json.NewDecoder(response.Body).Decode(&answer)
	switch {
	case response.StatusCode == http.StatusNotImplemented:
		return answer, fmt.Errorf("%w: %s", errSQLOff, answer.Error.Message)
	case response.StatusCode != http.StatusOK:
		return answer, errors.New(cmp.Or(answer.Error.Message, response.Status))
	case err != nil:
		return sqlAnswer{}, fmt.Errorf("read the result: %w", err)
	}
	return answer, nil
}
