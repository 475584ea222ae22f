package refresh

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metadata/views"
)

const (
	// The tables of an idle view are loaded all the same after lookInterval, because its own table is not watched, and after
	// externalLookInterval if Redis does not learn of the engines' commits.
	lookInterval         = 10 * time.Minute
	externalLookInterval = time.Minute
	// maxRetryPause bounds the pause of a view that keeps failing, unless its interval is longer.
	maxRetryPause = 30 * time.Second
	// quickRetries follow a failure that may pass, without the view's interval between them.
	quickRetries = 3
)

// startDue starts the refreshes that are due or were asked for. One reading of Redis shows for all views whether their sources
// have changed, so an idle view costs no query.
func (r *Refresher) startDue(ctx context.Context, set views.Set, requests map[string][]views.Request) {
	now := r.now()
	due := map[*task]inputs{}
	sources := map[uuid.UUID]*metadata.Topic{}
	topics := r.topicsByID()
	for name, t := range r.tasks {
		if !t.isDue(set[name], len(requests[name]) > 0, now) {
			continue
		}

		due[t] = r.inputsOf(set, set[name], topics)
		for _, topic := range due[t].topics {
			sources[topic.ID] = topic
		}
	}
	if len(due) == 0 {
		return
	}

	var marks map[uuid.UUID]string
	var err error
	if len(sources) > 0 {
		marks, err = r.Logs.Marks(ctx, slices.Collect(maps.Values(sources)))
	}
	for t, in := range due {
		v := set[t.name]
		mark := in.mark(marks)
		mayBeIdle := err == nil && len(requests[t.name]) == 0 && t.isUnchanged(mark, now)
		if mayBeIdle && r.checkOwner(r.asOwner(ctx, v), v, in) == nil {
			t.skip(v, now)
		} else {
			t.start(round{began: now, mark: mark, view: v, requests: requests[t.name]})
		}
	}
}

// topicsByID returns a function that finds topics, and indexes them at its first call.
func (r *Refresher) topicsByID() func(uuid.UUID) *metadata.Topic {
	var index map[uuid.UUID]*metadata.Topic
	return func(id uuid.UUID) *metadata.Topic {
		if index == nil {
			index = map[uuid.UUID]*metadata.Topic{}
			for _, t := range r.Topics.All() {
				index[t.ID] = t
			}
		}
		return index[id]
	}
}

// inputs is what a view's result follows from.
type inputs struct {
	views  []*views.View // the view itself, and those that it reads
	tables []string
	topics []*metadata.Topic // of those tables that this process knows
}

func (r *Refresher) inputsOf(set views.Set, v *views.View, topicByID func(uuid.UUID) *metadata.Topic) inputs {
	reach, _ := set.Reach(v.Uses) // A set that is stored or tried has no cycle.
	in := inputs{views: append(reach.Views, v), tables: reach.Tables}
	for _, name := range reach.Tables {
		if source := set[name]; source != nil {
			in.views = append(in.views, source)
		}
		if topic := topicByID(r.Tables.FindTable(name).TopicID); topic != nil {
			in.topics = append(in.topics, topic)
		}
	}
	return in
}

// mark returns a text that changes whenever the view's result may have.
func (in inputs) mark(tables map[uuid.UUID]string) string {
	var mark strings.Builder
	for _, v := range in.views {
		mark.WriteString(v.Revision)
		if m := v.Materialization; m != nil && m.Result != nil {
			fmt.Fprint(&mark, *m.Result)
		}
	}
	for _, topic := range in.topics {
		fmt.Fprintf(&mark, "%s %d %s\n", topic.ID[:], topic.Version, tables[topic.ID])
	}
	return mark.String()
}

// nextDue returns when a view is due again after a round. Views with the same interval are due at the same tick, so that they
// share the reading of their sources. A slow refresh is followed by a pause of its own length.
func nextDue(interval time.Duration, began, ended time.Time) time.Time {
	if took := ended.Sub(began); took > interval {
		return ended.Add(took)
	}
	return began.Truncate(interval).Add(interval)
}

// retryPause returns the pause after some failures in a row.
func retryPause(interval time.Duration, failures int, mayPass bool) time.Duration {
	if mayPass && failures <= quickRetries {
		return tickInterval << (failures - 1)
	}

	pause := min(time.Second<<min(failures-1, 10), maxRetryPause)
	if mayPass {
		return pause
	}
	return max(pause, min(interval, 10*maxRetryPause))
}
