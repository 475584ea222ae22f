// Package restcatalog serves the tables of the remote tier as an Iceberg REST catalog, so that query engines need only
// a URL. The paths follow the Iceberg REST specification and can be mounted below any base path. See
// docs/guides/querying.md.
//
// A commit that wrote nothing fails with a 4xx status, never 500, because engines keep the files of a commit that ended
// with a 500.
package restcatalog

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/iceberg/tables/validate"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/query/caveats"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/web/tablefiles"
)

// readTimeout bounds a read from the object store. It is shorter than the HTTP server's write timeout.
const readTimeout = 20 * time.Second

// Settings configures a Catalog.
type Settings struct {
	Namespace       string // of the tables
	Token           string // required bearer token; empty: none
	ReadOnly        bool   // refuse commits
	MaxRequestBytes int64  // limit on a request's body
	// CompareBytes is the approximate memory limit for comparing a commit's rows. One commit is compared at a time.
	CompareBytes int64
	// CommitTimeout bounds the validation of a commit before it is written.
	CommitTimeout time.Duration
	// Vended returns the object store configuration that is sent to engines with a table. It may be nil.
	Vended func(context.Context) map[string]string
	// Committed is called after an engine has changed a table. It may be nil.
	Committed func(metadata.Table)
	// Access returns the rights of the caller in a request's context. Nil allows everything.
	Access func(context.Context) (acl.Access, error)
	// Revalidate brings the tier's registry up to date, if it can. It is called only once there is a remote tier, and
	// may be nil.
	Revalidate func(context.Context)
	// Live returns the live tables. It is called only once there is a remote tier. Nil turns their namespace off.
	Live func() LiveTables
	// Topic finds a table's topic, whose settings say which misfits its queries accept. It may be nil.
	Topic func(context.Context, uuid.UUID) (*metadata.Topic, error)
	// CheckUnprotected fails unless a topic's rows may be deleted. It may be nil.
	CheckUnprotected func(context.Context, uuid.UUID) error
	// Audit gets the commits and the refusals. It may be nil.
	Audit *audit.Log
	// AuditLoads gets the tables that engines load for their queries. It may be nil.
	AuditLoads *audit.Log
}

// Catalog is an http.Handler. It is safe for concurrent use.
type Catalog struct {
	settings Settings
	tier     func() *remote.Tier
	log      *slog.Logger
	token    [sha256.Size]byte
	turns    *validate.Turns
	caveats  *caveats.Finder

	files         *tablefiles.Server // nil in the ordinary catalog
	servesBuckets bool
}

// New returns a catalog. tier returns nil until the broker has loaded its tables.
func New(s Settings, tier func() *remote.Tier, log *slog.Logger) *Catalog {
	return &Catalog{
		settings: s, tier: tier, log: log, token: sha256.Sum256([]byte(s.Token)),
		turns: validate.NewTurns(s.CompareBytes), caveats: caveats.NewFinder(),
	}
}

// ServeHTTP serves a request whose path begins with /v1.
func (c *Catalog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	if !c.authenticated(r) {
		c.settings.Audit.Record(auditOrigin(r).Refused("the catalog's token is missing or wrong"))
		w.Header().Set("WWW-Authenticate", "Bearer")
		c.fail(w, r, problem{
			http.StatusUnauthorized, "NotAuthorizedException",
			"the catalog requires a bearer token: korvet.storage.remote.catalog.token",
		})
		return
	}
	r.Body = http.MaxBytesReader(w, r.Body, c.settings.MaxRequestBytes)
	if err := c.serve(w, r); err != nil {
		c.fail(w, r, err)
	}
}

// authenticated checks the bearer token. If none is configured the header is ignored, because some clients then send
// "Bearer None".
func (c *Catalog) authenticated(r *http.Request) bool {
	if c.settings.Token == "" || endpoint.IsQuery(r.Context()) {
		return true
	}
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	given := sha256.Sum256([]byte(strings.TrimSpace(token)))
	return strings.EqualFold(scheme, "Bearer") && subtle.ConstantTimeCompare(given[:], c.token[:]) == 1
}

// fail logs err and sends it as an error response.
func (c *Catalog) fail(w http.ResponseWriter, r *http.Request, err error) {
	p := problemOf(err)
	level := slog.LevelDebug
	if p.status >= http.StatusInternalServerError && r.Context().Err() == nil {
		level = slog.LevelWarn
	}
	c.log.Log(r.Context(), level, "catalog request refused", "method", r.Method, "path", r.URL.EscapedPath(),
		"status", p.status, "error", err)
	if p.status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	writeProblem(w, p)
}
