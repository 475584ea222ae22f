// Package tablefiles serves the tables of any store as a read-only S3 bucket, so that engines need no access to that
// store. It translates the paths in their files, and issues and checks the credentials. See docs/adr/served-tables.md.
package tablefiles

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/iceberg/rewritepaths"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// WriteAdvice is the response to every attempt to change a served table. It has no apostrophe, which DuckDB would show
// as an XML escape.
const WriteAdvice = "tables that the broker serves are read-only: use the catalog at " + endpoint.Catalog +
	" with keys for the bucket, or for a directory run this statement on the machine of the broker, as its user"

// Settings configures a Server. Its functions must be safe for concurrent use.
type Settings struct {
	// Tier returns nil until the broker has loaded its tables.
	Tier func() *remote.Tier
	// Revalidate brings the tier's registry up to date, if it can.
	Revalidate func(context.Context)
	// Access returns the rights of the caller in a context.
	Access func(context.Context) (acl.Access, error)
	// Login returns the present state of a caller's login, from memory.
	Login func(security.Caller) (Login, error)
	// Admit returns why the caller of a catalog request gets no credentials whatever its ACLs are, or nil.
	Admit func(*http.Request) error
	// ShareSecret returns a secret that all brokers have, and that is not in the store. The first proposal becomes it.
	ShareSecret func(ctx context.Context, proposed string) (string, error)
	// RequireCertificate refuses requests without a verified client certificate.
	RequireCertificate bool
	// MemoryBytes bounds the translated files that are cached or being sent.
	MemoryBytes int64
	// Observe records a response. It must not block.
	Observe func(operation, status string, took time.Duration)
	Now     func() time.Time
	Log     *slog.Logger
	// Audit gets the requests whose credentials are refused. It may be nil.
	Audit *audit.Log
}

// Server answers S3's HeadObject and GetObject. It is safe for concurrent use.
type Server struct {
	settings     Settings
	key          signingKey
	secret       sharedSecret
	translations *translations
}

// New returns a server. Run must be called too.
func New(s Settings) *Server {
	return &Server{settings: s, key: signingKey{log: s.Log}, translations: newTranslations(s.MemoryBytes, s.Now)}
}

// Run drops the translations of deleted files, and unused ones, until ctx ends.
func (s *Server) Run(ctx context.Context) {
	for tick := time.Tick(sweepInterval); ; {
		select {
		case <-tick:
			s.translations.cache.sweep()
		case <-ctx.Done():
			return
		}
	}
}

// Mapping returns the translation of a table's paths into those of the bucket.
func Mapping(table metadata.Table) rewritepaths.Mapping {
	return rewritepaths.Mapping{From: table.Location, To: "s3:/" + endpoint.Files + path.Base(table.Location)}
}

// ServeHTTP serves a path-style request. Its context must have a security.Caller with the client's address.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	began := s.settings.Now()
	response := newResponse(w)

	operation := "other"
	err := denied(WriteAdvice)
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		operation = r.Method + " files/*"
		err = s.read(response, r)
	}
	if err != nil {
		s.fail(response, r, err)
	}

	s.settings.Observe(operation, strconv.Itoa(response.status), s.settings.Now().Sub(began))
}

// read sends a file. If it returns an error, no response has been written yet.
func (s *Server) read(w http.ResponseWriter, r *http.Request) error {
	table, name, err := s.authorize(r)
	if err != nil {
		return err
	}

	folder, err := s.openFolder(r, table)
	if err != nil {
		return unreadable(err)
	}
	defer folder.close()
	file, err := folder.open(name)
	if err != nil {
		return unreadable(err)
	}
	defer file.close()

	w.Header().Set("Content-Type", "application/octet-stream")
	if err := s.translations.serve(w, r, file); err != nil {
		return unreadable(err)
	}
	return nil
}

// authorize returns the table that a request's credentials open, and the name of the requested file in its folder.
func (s *Server) authorize(r *http.Request) (table metadata.Table, name string, err error) {
	g, principal, err := s.authenticate(r)
	if err != nil {
		s.auditRefusal(r, security.Principal{}, err)
		return table, "", err
	}
	name, inside := strings.CutPrefix(r.URL.Path, endpoint.Files+g.Folder+"/")
	if !inside {
		err = denied("these credentials only read the files of the table that they came with")
		s.auditRefusal(r, principal, err)
		return table, "", err
	}
	table, found := s.find(r.Context(), g.Topic, g.Folder)
	if !found {
		return table, "", problem{http.StatusNotFound, "NoSuchKey", "the table was deleted or moved: load it again"}
	}

	// The ACLs are applied to every request, so that removing one also stops a running query.
	caller := security.CallerFrom(r.Context())
	caller.Principal = principal
	access, err := s.settings.Access(security.WithCaller(r.Context(), caller))
	if err != nil {
		return table, "", err
	}
	if err := access.Check("catalog", acl.Read, acl.Topic, table.Topic); err != nil {
		return table, "", denied(err.Error())
	}
	return table, name, nil
}

// auditRefusal leaves out errors that say nothing about the credentials, such as an outage.
func (s *Server) auditRefusal(r *http.Request, user security.Principal, err error) {
	if p, ok := errors.AsType[problem](err); ok && p.status < http.StatusInternalServerError {
		caller := security.CallerFrom(r.Context())
		caller.Principal = user
		s.settings.Audit.Record(audit.By(caller, r.Method+" "+endpoint.Files).Refused(p.Message))
	}
}

// find looks a table up, even if another broker has only just created it.
func (s *Server) find(ctx context.Context, topic uuid.UUID, folder string) (metadata.Table, bool) {
	cached := func() (metadata.Table, bool) {
		table, found := s.settings.Tier().Registry.TableOf(topic)
		return table, found && path.Base(table.Location) == folder
	}
	if table, found := cached(); found {
		return table, true
	}

	s.settings.Revalidate(ctx)
	return cached()
}
