package console

import (
	"context"
	"net/http"
	"time"

	"github.com/korvet-io/korvet/internal/admin/groups"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/security"
)

type lagHistory struct {
	Points []*int64 `json:"lag" doc:"A point every 2 seconds, oldest first; null if it was not measured."`
}

type chartedGroup struct {
	*groupDetail
	Chart chart
}

func getLag(q *request) (*lagHistory, error) {
	d, err := getGroup(q)
	if err != nil {
		return nil, err
	}
	return &lagHistory{q.watchLag(d.Group)}, nil
}

func groupPage(q *request) (*chartedGroup, error) {
	d, err := getGroup(q)
	if err != nil {
		return nil, err
	}
	return &chartedGroup{d, lagChart(q.watchLag(d.Group))}, nil
}

// watchLag returns the history of a group that the caller has just described, and has it continued in the background.
func (q *request) watchLag(g groupSummary) []*int64 {
	key := lagKey{security.CallerFrom(q.ctx), g.Name}
	watch, isNew := q.surveys.lags.view(key, time.Now())
	if isNew {
		background := &request{Cluster: q.Cluster, opt: q.opt, surveys: q.surveys}
		go background.sampleLag(watch)
	}
	return watch.record(g.Lag, time.Now())
}

// sampleLag measures a group until its watch ends, the group is gone, or the caller may no longer see it.
func (q *request) sampleLag(w *lagWatch) {
	defer q.surveys.lags.remove(w)

	for pause := metrics.TrafficInterval; ; {
		select {
		case <-time.After(pause):
		case <-q.Running.Done():
			return
		}
		began := time.Now()
		if !q.surveys.lags.continues(w, began) {
			return
		}

		lag, err := q.measureLag(w.lagKey)
		if err != nil && describeError(err).Code != http.StatusServiceUnavailable {
			return
		}
		w.record(lag, time.Now())

		took := time.Since(began)
		pause = max(metrics.TrafficInterval-took, min(surveyPause*took, time.Minute))
	}
}

// measureLag uses the caller's current rights. The lag is nil if it is unknown.
func (q *request) measureLag(key lagKey) (lag *int64, err error) {
	ctx, cancel := context.WithTimeout(q.Running, detailTimeout)
	defer cancel()
	q.access, err = q.opt.Access(security.WithCaller(ctx, key.caller))
	if err != nil {
		return nil, err
	}

	_, err = q.survey(key.caller, survey{measure: func(q *request) (figures, error) {
		found, err := groups.Describe(q.ctx, q.kafka, []string{key.group})
		if _, err := only(found, err); err != nil {
			return nil, err
		}
		if q.addOffsets(found) == nil {
			lag = groups.TotalLag(found[0].Offsets)
		}
		return nil, nil
	}})
	return lag, err
}
