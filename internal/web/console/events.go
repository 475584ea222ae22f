package console

import (
	"errors"
	"io"
	"math"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/web/console/ingest"
)

// eventMedia are the content types of a body of events, besides those that end in +json. They exclude the types that a
// page on another site can send without the browser asking first, which include curl's default.
var eventMedia = []string{
	"application/json", mediaLines, "application/ndjson", "application/jsonl", "application/jsonlines",
	"application/x-jsonlines", "application/json-seq",
}

func eventRoutes() []route {
	write := returning(writeEvents)
	write.takesEvents = true
	return []route{
		{"POST", "/topics/{topic}/records", "writeEvents", "Write each JSON object of the body as a record", write, []param{
			{"key_field", "string", "The field whose value is the key, such as `user.id`. Separate several by commas."},
			{"value_subject", "string", "Encodes the values. By default the topic's subject, if it has one. Empty for plain JSON."},
			{"key_subject", "string", "The same for the keys."},
			{"message", "string", "The values' Protobuf message. By default, the first."},
		}},
	}
}

func writeEvents(q *request) (*ingest.Result, error) {
	defer discardBody(q.http)

	if err := checkEventHeaders(q.http.Header); err != nil {
		return nil, err
	}
	t, err := q.topic(acl.Write)
	if err != nil {
		return nil, err
	}
	keyFields, err := q.keyFields()
	if err != nil {
		return nil, err
	}
	encoders, err := q.eventEncoders(t, len(keyFields) > 0)
	if err != nil {
		return nil, err
	}

	caller := security.CallerFrom(q.ctx)
	result, err := q.events.Write(q.ctx, ingest.Request{
		Topic: t, User: caller.Principal.Name(), MayRead: q.access.Allows(acl.Read, acl.Topic, t.Name),
		Body: q.http.Body, BodyBytes: q.http.ContentLength, KeyFields: keyFields, Encoders: encoders,
		Cluster: ingest.Cluster{
			Self:   q.Metadata.Cluster.Self().ID,
			Broker: func(id int32) kmsg.Requestor { return q.Requestor(caller, ingest.ClientID, id) },
			Client: func() (*kgo.Client, error) { return q.Client(caller, clientOptions()...) },
		},
	})
	return result, q.describeEventError(err)
}

// discardBody reads what is left of a refused body. Many clients read the response only after they have sent the whole
// request, and would otherwise see a broken connection in place of the error. Those that send Expect do not.
func discardBody(r *http.Request) {
	if r.Header.Get("Expect") == "" {
		_, _ = io.CopyN(io.Discard, r.Body, 2*ingest.MaxBodyBytes) // After an error, the server closes the connection.
	}
}

func checkEventHeaders(h http.Header) error {
	kind, _, _ := mime.ParseMediaType(h.Get("Content-Type"))
	isJSON := strings.HasPrefix(kind, "application/") && strings.HasSuffix(kind, "+json")
	if !isJSON && !slices.Contains(eventMedia, kind) {
		return failure(http.StatusUnsupportedMediaType, "send the body with Content-Type: application/json or %s, "+
			"as in curl -H 'Content-Type: application/json' --data-binary @FILE", mediaLines)
	}

	// The body's first bytes show whether it is gzip, so the header only has to name nothing else.
	encoding := strings.ToLower(h.Get("Content-Encoding"))
	if !slices.Contains([]string{"", "identity", "gzip", "x-gzip"}, encoding) {
		return failure(http.StatusUnsupportedMediaType, "the Content-Encoding %.40q is not supported: use gzip, or none", encoding)
	}
	return nil
}

func (q *request) keyFields() (fields []string, _ error) {
	for _, list := range q.query["key_field"] {
		for name := range strings.SplitSeq(list, ",") {
			name = units.Trim(name)
			if name == "" || slices.Contains(fields, name) {
				return nil, invalid("key_field has an empty or repeated name: write it as in key_field=shop,order.id")
			}
			fields = append(fields, name)
		}
	}
	return fields, nil
}

func (q *request) describeEventError(err error) error {
	if incomplete, ok := errors.AsType[*ingest.Incomplete](err); ok {
		q.changes = false // The summary says what was changed.
		cause := describeError(q.explain(incomplete.Cause))
		return &apiError{Code: cause.Code, Message: cause.Message + "; " + incomplete.Summary(), Progress: &incomplete.Progress}
	}
	refusal, ok := errors.AsType[*ingest.Refusal](err)
	if !ok {
		return err
	}

	status := http.StatusBadRequest
	switch refusal.Reason {
	case ingest.TooLarge:
		status = http.StatusRequestEntityTooLarge
	case ingest.TimedOut:
		status = http.StatusRequestTimeout
	case ingest.Busy:
		status = http.StatusTooManyRequests
		q.w.Header().Set("Retry-After", strconv.Itoa(int(math.Ceil(refusal.RetryAfter.Seconds()))))
	case ingest.Invalid:
	}
	return failure(status, "%v", refusal)
}
