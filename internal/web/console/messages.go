package console

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/filter"
	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/security/acl"
)

const (
	maxMessageBytes  = 2 << 20 // of one record in JSON, where escapes can take six times as much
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

	KeyDecoded   *decodedPart `json:"key_decoded,omitempty"`
	ValueDecoded *decodedPart `json:"value_decoded,omitempty"`

	Fields []messages.FieldValue `json:"fields,omitempty" doc:"Those that the read asks for, from the whole record."`
}

type readSummary struct {
	messages.Progress
	Cursor string `json:"cursor" doc:"Continues with later records, with from=cursor."`
	Older  string `json:"older,omitempty" doc:"Continues with earlier records, with from=newest. Absent if there are none."`
	Time   *int64 `json:"time,omitempty" doc:"With from=time, what at means, in Unix milliseconds."`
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
	reserved := min(len(r.Value), limit/2) // so that a long key does not hide the value
	left -= reserved
	short.Key = cut(r.Key)
	left += reserved
	short.Value = cut(r.Value)
	short.Headers = nil
	for _, h := range r.Headers {
		if len(h.Key)+headerOverhead > left {
			break
		}
		left -= len(h.Key) + headerOverhead
		short.Headers = append(short.Headers, kgo.RecordHeader{Key: h.Key, Value: cut(h.Value)})
	}
	size := messages.Size(r)
	return &message{
		Record: messages.FromKafka(&short), Size: size,
		Truncated: messages.Size(&short) < size || len(short.Headers) < len(r.Headers),
	}
}

type resumeRequest struct {
	At string `json:"at"`
}

func resumeMessages(q *request) error {
	var body resumeRequest
	if err := q.decodeBody(&body); err != nil {
		return err
	}
	q.query.Set("at", cmp.Or(body.At, q.query.Get("at")))
	return readMessages(q)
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
	query.Decoder = q.decoder(t)
	q.w.Header().Set("Content-Type", mediaLines)
	q.w.Header().Set("X-Accel-Buffering", "no") // for nginx
	out := json.NewEncoder(q.w)
	reported := time.Now()
	query.OnProgress = func(p messages.Progress) {
		if time.Since(reported) > progressInterval {
			_ = out.Encode(messageEvent{Progress: &p})
			reported = time.Now()
		}
		_ = http.NewResponseController(q.w).Flush()
	}
	done, err := query.read(q, t.Partitions, func(m *message) error { return out.Encode(messageEvent{Record: m}) })
	if errors.Is(err, filter.ErrTooCostly) {
		err = invalid("%v", err)
	}
	if done.Next == nil { // it failed before anything was written
		return err
	}
	done.Cursor = formatCursor(done.Next, t.Partitions)
	done.Time = query.time
	last := messageEvent{Done: &done}
	timeLimit := err == context.DeadlineExceeded && (done.Scanned > 0 || done.AtEnd) // a wrapped one is a failed fetch
	if err != nil && !timeLimit {
		last = messageEvent{Error: describeError(q.explain(err))}
	}
	_ = out.Encode(last)
	return nil
}

func (m messageQuery) read(q *request, partitions int32, send func(*message) error) (done readSummary, err error) {
	convert := func(r *kgo.Record) (item *message, size int, err error) {
		item = newMessage(r, m.truncate)
		size = min(m.truncate, messages.Size(r)+len(r.Headers)*headerOverhead)
		if err := q.decodeInto(item, m.Decoder, r, m.truncate); err != nil {
			return nil, 0, err
		}
		item.Fields, err = messages.ReadFields(q.ctx, m.fields, m.Decoder, r)
		for _, field := range item.Fields {
			if field.Value != nil {
				size += len(*field.Value)
			}
		}
		return item, size + item.KeyDecoded.size() + item.ValueDecoded.size(), err
	}
	if !m.backward {
		done.Progress, err = messages.Read(q.ctx, q.kafka, m.Query, func(r *kgo.Record) error {
			item, _, err := convert(r)
			if err != nil {
				return err
			}
			return send(item)
		})
		return done, err
	}
	newest, err := messages.ReadNewest(q.ctx, q.kafka, m.Query, convert)
	for _, item := range newest.Items {
		err = cmp.Or(err, send(item))
	}
	done.Progress = newest.Progress
	if !newest.AtEnd {
		done.Older = formatCursor(newest.Older, partitions)
	}
	return done, err
}

// messagesPage is filled by a script.
func messagesPage(q *request) (*topicDetail, error) {
	t, err := q.topic(acl.Describe)
	if err != nil {
		return nil, err
	}
	return &topicDetail{Topic: q.summarize(t, nil)}, nil
}
