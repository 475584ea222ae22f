package console

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"math"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/web/console/ingest"
)

// ClientID is that of the console's requests, for quotas.
const ClientID = "korvet-console"

const (
	// requestTimeout is below the HTTP server's write timeout. It also ends a tail, whose caller must then log in
	// again.
	requestTimeout = 20 * time.Second
	// detailTimeout limits the wait for something that a page can do without.
	detailTimeout = 3 * time.Second
	maxBodyBytes  = 2 << 20

	defaultPageSize = 50
	maxPageSize     = 500
)

var errStarting = errors.New("the broker is starting, or waiting for Redis: /readyz has the reason")

// request is one run of an operation.
type request struct {
	*Cluster
	opt     *Options
	surveys *surveys
	events  *ingest.Writer
	ctx     context.Context
	w       http.ResponseWriter
	http    *http.Request
	query   url.Values
	access  acl.Access
	kafka   *kgo.Client // acts as the caller; connects on first use
	admin   *kadm.Client
	changes bool // the operation may write, so it waits for the end of an outage
}

func (c *Console) run(w http.ResponseWriter, r *http.Request, op operation) (result any, err error) {
	ctx, cancel := op.withTimeout(r.Context())
	defer cancel()
	if r.Method != http.MethodGet {
		ctx = security.WithRoute(ctx, r.Pattern)
	}

	q := &request{Cluster: c.opt.Cluster(), opt: &c.opt, ctx: ctx, w: w, http: r, query: r.URL.Query(),
		surveys: &c.surveys, events: c.events}
	if op.anonymous {
		return op.run(q)
	}
	if q.Cluster == nil {
		return nil, errStarting
	}
	defer context.AfterFunc(q.Running, cancel)()
	q.changes = op.media == "" && r.Method != http.MethodGet
	if !q.changes {
		go q.cancelDuringOutage(cancel)
	}
	for _, slots := range c.semaphores(q, op) {
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
		case <-time.After(detailTimeout):
			return nil, failure(http.StatusTooManyRequests,
				"the console is serving %d such requests already: try again later", cap(slots))
		case <-ctx.Done():
			return nil, q.explain(ctx.Err())
		}
	}
	q.Metadata.Cluster.Revalidate(ctx)
	q.access, err = c.opt.Access(ctx)
	if err != nil {
		return nil, err
	}

	needsClient := !op.lookup && !op.takesEvents
	if needsClient {
		q.kafka, err = q.Client(security.CallerFrom(ctx), clientOptions()...)
		if err != nil {
			return nil, err
		}
		defer q.kafka.Close()
		q.admin = kadm.NewClient(q.kafka)
	}
	result, err = op.run(q)
	return result, q.explain(err)
}

func (op operation) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if op.media == mediaResult {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, requestTimeout)
}

func clientOptions() []kgo.Opt {
	return append(kafkaadmin.LargeFrames(),
		kgo.ClientID(ClientID), kgo.RequestRetries(4), kgo.MetadataMinAge(250*time.Millisecond),
		messages.Partitioner(), kgo.ProducerLinger(0), kgo.ProducerBatchMaxBytes(maxBodyBytes),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
}

// semaphores returns the limits that apply to a request. Tails have a lower one, so that they cannot block all
// searches.
func (c *Console) semaphores(q *request, op operation) []chan struct{} {
	follow, _ := strconv.ParseBool(q.query.Get("follow"))
	switch {
	case op.lookup:
		return []chan struct{}{c.lookups}
	case op.takesEvents:
		return nil
	case op.media == "":
		return []chan struct{}{c.operations}
	case op.media == mediaResult:
		return nil
	case follow:
		return []chan struct{}{c.tails, c.reads}
	}
	return []chan struct{}{c.reads}
}

// cancelDuringOutage ends a request that would otherwise retry until its timeout.
func (q *request) cancelDuringOutage(cancel func()) {
	for tick := time.Tick(time.Second); ; {
		select {
		case <-q.ctx.Done():
			return
		case <-tick:
			if !q.Storage.Messages.Available() {
				cancel()
			}
		}
	}
}

// recordChange writes the audit entry of a change that the console makes itself.
func (q *request) recordChange(action, objectType, object string, err error) {
	e := audit.By(security.CallerFrom(q.ctx), q.http.Pattern).Changed(action, objectType, object)
	if err != nil {
		e = e.FailedWith("")
	}
	q.opt.Audit.Record(e)
}

// topic returns the topic in the path.
func (q *request) topic(op acl.Operation) (*metadata.Topic, error) {
	return q.topicNamed(q.http.PathValue("topic"), op)
}

// topicNamed authorizes first, so as not to reveal whether the topic exists.
func (q *request) topicNamed(name string, op acl.Operation) (*metadata.Topic, error) {
	if err := q.access.Check("console", op, acl.Topic, name); err != nil {
		return nil, err
	}
	t, err := q.Metadata.Topics.Topic(q.ctx, name)
	if errors.Is(err, metadata.ErrUnknownTopic) {
		return nil, failure(http.StatusNotFound, "there is no topic %q", name)
	}
	return t, err
}

func (q *request) decodeBody(body any) error {
	if kind, _, _ := mime.ParseMediaType(q.http.Header.Get("Content-Type")); kind != "application/json" {
		return failure(http.StatusUnsupportedMediaType, "send the body with Content-Type: application/json")
	}
	decoder := json.NewDecoder(http.MaxBytesReader(q.w, q.http.Body, maxBodyBytes))
	decoder.DisallowUnknownFields()
	var mismatch *json.UnmarshalTypeError
	switch err := decoder.Decode(body); {
	case errors.As(err, new(*http.MaxBytesError)):
		return failure(http.StatusRequestEntityTooLarge, "the body exceeds %s", formatBytes(maxBodyBytes))
	case errors.As(err, &mismatch) && mismatch.Field != "":
		return invalid("%s cannot be a JSON %s: see %s/openapi.yaml",
			mismatch.Field[strings.LastIndex(mismatch.Field, ".")+1:], mismatch.Value, apiPrefix)
	case mismatch != nil, err == io.EOF, err == nil && decoder.More():
		return invalid("the body must be one JSON object")
	case err != nil:
		return invalid("read the body: %v", err)
	}
	return nil
}

// integer parses a query parameter.
func (q *request) integer(name string, fallback, least, most int64) (int64, error) {
	text := q.query.Get(name)
	if text == "" {
		return fallback, nil
	}
	return parseInteger(name, text, least, most)
}

func parseInteger(name, text string, least, most int64) (int64, error) {
	n, err := units.ParseInt(text, 64)
	if err != nil || n < least || n > most {
		return 0, invalid("%s must be a whole number from %d to %d", name, least, most)
	}
	return n, nil
}

// matches applies the parameter q to a name.
func (q *request) matches(name string) bool {
	return strings.Contains(strings.ToLower(name), strings.ToLower(units.Trim(q.query.Get("q"))))
}

type paging struct {
	Page  int `json:"page"` // from 1
	Size  int `json:"page_size"`
	Total int `json:"total"` // items on all pages
}

// paginate returns the requested page, which is empty beyond the last one.
func paginate[T any](q *request, all []T) ([]T, paging, error) {
	page, pageErr := q.integer("page", 1, 1, math.MaxInt32)
	size, sizeErr := q.integer("page_size", defaultPageSize, 1, maxPageSize)
	if err := cmp.Or(pageErr, sizeErr); err != nil {
		return nil, paging{}, err
	}
	n := int64(len(all))
	return append([]T{}, all[min(n, (page-1)*size):min(n, page*size)]...), paging{int(page), int(size), len(all)}, nil
}
