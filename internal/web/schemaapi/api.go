// Package schemaapi serves the schema registry with the paths, bodies and error codes of Confluent's REST API. See
// docs/reference/schema-registry.md.
package schemaapi

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/registry"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/web"
)

const (
	contentType    = "application/vnd.schemaregistry.v1+json"
	requestTimeout = 25 * time.Second // shorter than the HTTP server's write timeout
	maxBodyBytes   = 4 << 20          // holds the largest schema with its quotes escaped
	bodyBytesInUse = 32 << 20         // of all requests; further ones wait

	forbidden  registry.Code = 40301
	storeError registry.Code = 50001
)

// Options configure the handler.
type Options struct {
	// Registry returns an error while the registry cannot be used.
	Registry func() (*registry.Registry, error)
	// Access returns the rights of the caller in a request's context.
	Access func(context.Context) (acl.Access, error)
	// ClusterID is called only after Registry has succeeded.
	ClusterID func() string
	Version   string // korvet's
	Log       *slog.Logger
	Audit     *audit.Log // gets the refusals of callers; may be nil
}

type handler struct {
	opt    Options
	routes []route
	bodies *semaphore.Weighted
}

// New returns a handler for paths at the root of a server.
func New(opt Options) http.Handler {
	return &handler{opt: opt, routes: routes(opt), bodies: semaphore.NewWeighted(bodyBytesInUse)}
}

// rawText is a response that is sent as it is.
type rawText string

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	response, err := h.serve(ctx, w, r)
	if err != nil {
		refusal := refusalOf(err)
		level := slog.LevelDebug
		if refusal.Code == storeError && r.Context().Err() == nil {
			level = slog.LevelWarn
		}
		h.opt.Log.Log(ctx, level, "schema registry request failed", "method", r.Method, "path", r.URL.EscapedPath(),
			"code", int(refusal.Code), "error", err)
		status := int(refusal.Code)
		if status >= 1000 {
			status /= 100
		}
		w.WriteHeader(status)
		response = refusal
	}
	if text, ok := response.(rawText); ok {
		_, _ = io.WriteString(w, string(text)) // the client may be gone
		return
	}
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(response) // the client may be gone
}

func (h *handler) serve(ctx context.Context, w http.ResponseWriter, r *http.Request) (any, error) {
	if err := checkCaller(r); err != nil {
		h.opt.Audit.Record(audit.By(security.CallerFrom(ctx), "schema registry").Refused(err.Error()))
		return nil, err
	}
	q := &request{query: r.URL.Query(), body: http.MaxBytesReader(w, r.Body, maxBodyBytes)}
	handle, err := h.match(w, r, q)
	if err != nil {
		return nil, err
	}
	ctx = security.WithRoute(ctx, q.route)

	q.registry, err = h.opt.Registry()
	if err != nil {
		return nil, err
	}
	q.access, err = h.opt.Access(ctx)
	if err != nil {
		return nil, err
	}
	size := r.ContentLength
	if size < 0 || size > maxBodyBytes {
		size = maxBodyBytes
	}
	if size > 0 {
		if err := h.bodies.Acquire(ctx, size); err != nil {
			return nil, err
		}
		defer h.bodies.Release(size)
	}
	return handle(ctx, q)
}

// checkCaller refuses the catalog's token, and the content types that a page can post without a CORS preflight.
func checkCaller(r *http.Request) error {
	if security.CallerFrom(r.Context()).Principal == security.User(web.SharedTokenUser) {
		return registry.Errorf(forbidden, "The catalog's token is not valid for the schema registry: log in as a user.")
	}
	for _, value := range r.Header.Values("Content-Type") {
		mediaType, _, _ := strings.Cut(value, ";")
		switch strings.ToLower(strings.TrimSpace(mediaType)) {
		case "application/x-www-form-urlencoded", "multipart/form-data", "text/plain":
			if r.Method == http.MethodPost || r.Method == http.MethodPut {
				return registry.Errorf(http.StatusUnsupportedMediaType, "Send Content-Type: application/json.")
			}
		}
	}
	return nil
}

func refusalOf(err error) *registry.Error {
	if refusal, ok := errors.AsType[*registry.Error](err); ok {
		return refusal
	}
	code := storeError
	if _, denied := errors.AsType[*acl.DeniedError](err); denied {
		code = forbidden
	} else if errors.Is(err, schema.ErrNotFound) {
		code = registry.SchemaNotFound
	}
	return &registry.Error{Code: code, Message: redact.Text(err.Error())}
}
