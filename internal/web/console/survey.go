package console

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/security"
)

// Sorting by size or lag needs a figure for every item, which takes seconds with 10,000 topics. A survey takes them in
// the background, and requests share its latest result.
const (
	// surveyPause times its duration passes before a survey is repeated, so a small one is always current.
	surveyPause   = 20
	surveyTimeout = 2 * time.Minute
	maxSurveyAge  = 10 * time.Minute
	maxSurveys    = 32
	// A page updates itself, so it waits only for the survey of a short list. A program waits for the first result.
	shortList      = 500
	pageSurveyWait = 150 * time.Millisecond
	apiSurveyWait  = requestTimeout / 2
)

var errSurveying = errors.New("the list is not sorted yet, because all of its items are being measured")

// figures has values by column, then by the item's name. It is not modified once a survey has returned it.
type figures map[string]map[string]int64

func (f figures) set(column, name string, value int64) {
	if f[column] == nil {
		f[column] = map[string]int64{}
	}
	f[column][name] = value
}

// survey measures all items of a list. Its result may be incomplete if it fails.
type survey struct {
	key     string // surveys with the same key must give the same result
	measure func(*request) (figures, error)
}

// surveyState is the latest result of a survey.
type surveyState struct {
	figures figures // nil if there is no result
	err     error
	at      time.Time
	took    time.Duration
	running chan struct{} // closed when the current run ends; nil if there is none
}

// surveys is safe for concurrent use.
type surveys struct {
	mu    sync.Mutex
	byKey map[string]surveyState

	lags   lagWatches
	spaces *spaces
}

// figures returns a survey's latest result, and repeats the survey if that is due. Without a result, it waits for one.
func (q *request) figures(s survey, wait time.Duration) (figures, error) {
	state, err := q.surveys.start(q, s)
	if err != nil {
		return nil, err
	}
	if state.figures != nil {
		wait = min(wait, pageSurveyWait)
	}
	if state.running != nil && (state.figures == nil || state.took < wait) {
		select {
		case <-state.running:
			state = q.surveys.latest(s.key)
		case <-time.After(wait):
		case <-q.ctx.Done():
		}
	}
	if state.figures == nil && state.err == nil {
		return nil, errSurveying
	}
	return state.figures, state.err
}

func (all *surveys) latest(key string) surveyState {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.byKey[key]
}

// start runs a survey if it is due, and returns its state.
func (all *surveys) start(q *request, s survey) (surveyState, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	state, known := all.byKey[s.key]
	age := time.Since(state.at)
	if state.running != nil || age < min(surveyPause*state.took, maxSurveyAge/2) {
		return state, nil
	}
	if !known && len(all.byKey) == maxSurveys && !all.evict() {
		return state, failure(http.StatusTooManyRequests, "the list is not sorted, because too many are being measured")
	}
	if age > maxSurveyAge {
		state = surveyState{}
	}
	done := make(chan struct{})
	state.running = done
	all.byKey[s.key] = state
	background := &request{Cluster: q.Cluster, opt: q.opt, surveys: all, access: q.access}
	caller := security.CallerFrom(q.ctx)
	go func() {
		defer close(done)
		began := time.Now()
		result, err := background.survey(caller, s)
		all.mu.Lock()
		defer all.mu.Unlock()
		all.byKey[s.key] = surveyState{figures: result, err: err, at: time.Now(), took: time.Since(began)}
	}()
	return state, nil
}

// evict removes the oldest result whose survey is not running.
func (all *surveys) evict() bool {
	oldest := ""
	for key, state := range all.byKey {
		if state.running == nil && (oldest == "" || state.at.Before(all.byKey[oldest].at)) {
			oldest = key
		}
	}
	delete(all.byKey, oldest)
	return oldest != ""
}

// survey runs a survey on a request of its own, which outlives the HTTP request that asked for it.
func (q *request) survey(caller security.Caller, s survey) (_ figures, err error) {
	var cancel func()
	q.ctx, cancel = context.WithTimeout(q.Running, surveyTimeout)
	defer cancel()
	q.kafka, err = q.Client(caller, clientOptions()...)
	if err != nil {
		return nil, err
	}
	defer q.kafka.Close()
	q.admin = kadm.NewClient(q.kafka)
	return s.measure(q)
}

// addSurveyed adds the columns that a survey measures, and runs it if the list is sorted by one of them. Items without
// a figure count as the lowest. After an error the list can still be shown.
func addSurveyed[T any](
	q *request, items []T, by columns[T], s survey, nameOf func(T) string, names ...string,
) (err error) {
	var measured figures
	if column, _ := q.sortColumn(); slices.Contains(names, column) {
		wait := pageSurveyWait
		if isAPI(q.http) {
			wait = apiSurveyWait
		} else if len(items) > shortList {
			wait = 0
		}
		measured, err = q.figures(s, wait)
	}
	for _, column := range names {
		by[column] = func(item T) sortKey {
			if value, ok := measured[column][nameOf(item)]; ok {
				return byNumber(value)
			}
			return byNumber(-1)
		}
	}
	return err
}
