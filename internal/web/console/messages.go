package console

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sort"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/security/acl"
)

const (
	maxNewestBytes   = 8 << 20 // held while the newest records are selected
	headerOverhead   = 32
	progressInterval = 250 * time.Millisecond
)

// messageEvent is one line of a read. One field is set.
type messageEvent struct {
	Record   *message           `json:"record,omitempty"`
	Progress *messages.Progress `json:"progress,omitempty"`
	Done     *readSummary       `json:"done,omitempty"`
	Error    *apiError          `json:"error,omitempty"`
}

type message struct {
	messages.Record
	Size      int  `json:"size" doc:"Bytes of the whole key, value and headers."`
	Truncated bool `json:"truncated,omitempty"`
	memory    int
}

type readSummary struct {
	messages.Progress
	Cursor string `json:"cursor" doc:"Continues the read, with from=cursor."`
}

// newMessage cuts a record to limit bytes, between characters.
func newMessage(r *kgo.Record, limit int) *message {
	left := limit
	cut := func(data []byte) []byte {
		n := min(len(data), left)
		for least := max(0, n-utf8.UTFMax); n > least && n < len(data) && !utf8.RuneStart(data[n]); {
			n--
		}
		left -= n
		return data[:n]
	}
	short := *r
	short.Key, short.Value, short.Headers = cut(r.Key), cut(r.Value), nil
	for _, h := range r.Headers {
		if len(h.Key)+headerOverhead > left {
			break
		}
		left -= len(h.Key) + headerOverhead
		short.Headers = append(short.Headers, kgo.RecordHeader{Key: h.Key, Value: cut(h.Value)})
	}
	size := messages.Size(r)
	return &message{messages.FromKafka(&short), size, messages.Size(&short) < size || len(short.Headers) < len(r.Headers), limit - left}
}

// newestMessages keeps the messages with the latest timestamps, oldest first.
type newestMessages struct {
	list   []*message
	memory int
}

func (n *newestMessages) add(m *message, limit int) {
	i := sort.Search(len(n.list), func(i int) bool { return n.list[i].Timestamp > m.Timestamp })
	n.list, n.memory = slices.Insert(n.list, i, m), n.memory+m.memory
	for len(n.list) > limit || len(n.list) > 1 && n.memory > maxNewestBytes {
		n.memory -= n.list[0].memory
		n.list = slices.Delete(n.list, 0, 1)
	}
}

// readMessages streams events. A failed write needs no handling beyond the records': it cancels the request's context.
func readMessages(q *request) error {
	t, err := q.topic(acl.Read)
	if err != nil {
		return err
	}
	query, err := parseMessageQuery(q, t)
	if err != nil {
		return err
	}
	q.w.Header().Set("Content-Type", "application/x-ndjson")
	q.w.Header().Set("X-Accel-Buffering", "no") // for nginx
	out, reported := json.NewEncoder(q.w), time.Now()
	query.OnProgress = func(p messages.Progress) {
		if time.Since(reported) > progressInterval {
			_, reported = out.Encode(messageEvent{Progress: &p}), time.Now()
		}
		_ = http.NewResponseController(q.w).Flush()
	}
	var newest newestMessages
	progress, err := messages.Read(q.ctx, q.kafka, query.Query, func(r *kgo.Record) error {
		m := newMessage(r, query.truncate)
		if query.newest == 0 {
			return out.Encode(messageEvent{Record: m})
		}
		newest.add(m, query.newest)
		return nil
	})
	if progress.Next == nil { // it failed before anything was written
		return err
	}
	for _, m := range newest.list {
		_ = out.Encode(messageEvent{Record: m})
	}
	if err != nil && q.Running.Err() != nil {
		err = errors.New("the broker is stopping")
	}
	last := messageEvent{Done: &readSummary{progress, formatCursor(progress.Next, t.Partitions)}}
	timeLimit := err == context.DeadlineExceeded && (progress.Scanned > 0 || progress.AtEnd) // a wrapped one is a failed fetch
	if err != nil && !timeLimit {
		last = messageEvent{Error: describeError(err)}
	}
	_ = out.Encode(last)
	return nil
}

// messagesPage is filled by a script.
func messagesPage(q *request) (*topicDetail, error) {
	t, err := q.topic(acl.Describe)
	if err != nil {
		return nil, err
	}
	return &topicDetail{Topic: q.summarize(t, nil)}, nil
}

func produce(q *request, r messages.Record) (messages.Record, error) {
	t, err := q.topic(acl.Write)
	if err != nil {
		return r, err
	}
	r.Topic = t.Name
	record, err := r.ToKafka()
	if err != nil {
		return r, invalid("%v", err)
	} else if record.Partition >= t.Partitions {
		return r, invalid("the topic's last partition is %d", t.Partitions-1)
	}
	return messages.Write(q.ctx, q.kafka, record)
}
