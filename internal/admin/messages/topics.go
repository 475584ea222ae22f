package messages

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

// Topics reads several topics in the same way.
type Topics struct {
	Names []string
	Query Query // its topic, filter and limits must be unset
	// Connect returns a further client. Following needs one for each topic, because a broker answers the requests on a
	// connection in order, and a fetch of an idle topic waits.
	Connect func(context.Context) (*kgo.Client, error)
}

// Read calls each for the stored records, merged by timestamp, and then for new ones as they arrive. It stops at the
// first error, also of each. Calls of each and Query.OnProgress do not overlap.
func (t Topics) Read(ctx context.Context, client *kgo.Client, each func(*kgo.Record) error) error {
	if len(t.Names) == 1 {
		t.Query.Topic = t.Names[0]
		_, err := Read(ctx, client, t.Query, each)
		return err
	}
	logs, err := t.merge(ctx, client, each)
	if err != nil || !t.Query.Follow {
		return err
	}
	return t.follow(ctx, logs, each)
}

// topicLog is the read of one topic's stored records.
type topicLog struct {
	query    Query
	next     func() (*kgo.Record, bool)
	head     *kgo.Record // nil at the end
	progress Progress    // valid at the end
	err      error
}

var errStopped = errors.New("the read was stopped")

func (l *topicLog) records(ctx context.Context, client *kgo.Client) iter.Seq[*kgo.Record] {
	return func(yield func(*kgo.Record) bool) {
		l.progress, l.err = Read(ctx, client, l.query, func(r *kgo.Record) error {
			if !yield(r) {
				return errStopped
			}
			return nil
		})
	}
}

func (l *topicLog) advance() error {
	l.head, _ = l.next()
	return l.err
}

func (t Topics) merge(ctx context.Context, client *kgo.Client, each func(*kgo.Record) error) ([]*topicLog, error) {
	var logs []*topicLog
	for _, name := range t.Names {
		l := &topicLog{query: t.Query}
		l.query.Topic, l.query.Follow = name, false
		next, stop := iter.Pull(l.records(ctx, client))
		defer stop()
		l.next = next
		logs = append(logs, l)
		if err := l.advance(); err != nil {
			return nil, err
		}
	}
	for open := slices.Clone(logs); ; {
		open = slices.DeleteFunc(open, func(l *topicLog) bool { return l.head == nil })
		if len(open) == 0 {
			return logs, nil
		}
		oldest := slices.MinFunc(open, func(a, b *topicLog) int { return a.head.Timestamp.Compare(b.head.Timestamp) })
		if err := each(oldest.head); err != nil {
			return nil, err
		}
		if err := oldest.advance(); err != nil {
			return nil, err
		}
	}
}

func (t Topics) follow(ctx context.Context, logs []*topicLog, each func(*kgo.Record) error) error {
	var mu sync.Mutex
	var failure error // of each, which is not called again
	deliver := func(r *kgo.Record) error {
		mu.Lock()
		defer mu.Unlock()
		if failure == nil {
			failure = each(r)
		}
		return failure
	}
	group, ctx := errgroup.WithContext(ctx)
	for _, l := range logs {
		q := l.query
		q.From = Resume(l.progress.Next)
		q.Follow = true
		if q.OnProgress != nil {
			q.OnProgress = func(p Progress) {
				mu.Lock()
				defer mu.Unlock()
				t.Query.OnProgress(p)
			}
		}
		group.Go(func() error {
			client, err := t.Connect(ctx)
			if err != nil {
				return err
			}
			defer client.Close()
			_, err = Read(ctx, client, q, deliver)
			return err
		})
	}
	return group.Wait()
}
