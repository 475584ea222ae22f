// Package console serves the web console and its JSON API. A page renders the result of an API operation, and
// operations run with the rights of the HTTP caller.
package console

import (
	"context"
	"embed"
	"html/template"
	"io/fs"
	"log/slog"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/health/durability"
	"github.com/korvet-io/korvet/internal/health/freshness"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/health/layoutadvice"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
	"github.com/korvet-io/korvet/internal/schema/registry"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/security/quota"
	"github.com/korvet-io/korvet/internal/storage/live"
	"github.com/korvet-io/korvet/internal/storage/lookup"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/web"
	"github.com/korvet-io/korvet/internal/web/console/ingest"
)

//go:embed templates static openapi.yaml
var files embed.FS

// Files returns the console's files, of which the manual uses the style sheet, the logo and the theme switch.
func Files() fs.FS { return files }

const (
	apiPrefix = web.APIPrefix
	// maxOperations run at a time; others wait. Reads of records have their own limit.
	maxOperations = 16
)

// Options configure a Console.
type Options struct {
	Version      string
	Auth         *web.Auth // nil if the HTTP port requires no login
	Catalog      bool      // the REST catalog is served
	CatalogToken bool      // it has a shared token
	ServesFiles  bool      // its engines can read the tables through this process
	Registry     bool      // the schema registry is served
	MaxReads     int       // reads of records at a time
	EventBytes   int64     // of memory for the requests that write events

	MaxPasswordLifetime time.Duration // of personal passwords

	Audit *audit.Log // gets the refusals, and the changes that reach neither Kafka's API nor the registry; may be nil

	SQL      *engine.Engine
	Postgres PostgresPort
	// RefuseSQL returns why the settings allow a user no queries, or nil.
	RefuseSQL func(isLocal bool) error

	Access  func(context.Context) (acl.Access, error)
	Cluster func() *Cluster // returns nil until Redis was reached
	Log     *slog.Logger
}

// Cluster is the console's view of the brokers. Only Client and Requestor check ACLs; operations must authorize their
// use of the rest.
type Cluster struct {
	Running    context.Context // ends when the broker stops
	Metadata   *metadata.Store
	Storage    inspect.Live
	Live       *live.Tables // nil without a remote tier
	Views      *viewcatalog.Catalog
	Keys       *lookup.Finder
	Quotas     *quota.Manager
	Freshness  freshness.Source
	Durability durability.Source
	Advice     layoutadvice.Store
	Registry   *registry.Registry
	Client     func(security.Caller, ...kgo.Opt) (*kgo.Client, error)
	Requestor  func(caller security.Caller, clientID string, broker int32) kmsg.Requestor
	ACLs       *acl.Authorizer // nil if they are off
	// Status asks a broker, and fails soon if it does not respond. topic selects the metrics.Report, or is
	// SettingsTopic or a query for TrafficTopics, HistoryTopic or AnswerAboutQueries.
	Status func(ctx context.Context, broker int32, topic string) (BrokerStatus, error)
	// Full returns the reports of the Redis primaries that are full. It does not block.
	Full func() []*pressure.Snapshot
	// RequestCopy asks a topic's storage worker to copy all its records now. The request may be lost.
	RequestCopy func(context.Context, *metadata.Topic) error
}

// BrokerStatus is what only a broker itself knows.
type BrokerStatus struct {
	Version  string          `json:"version"`
	Problems []string        `json:"problems"`
	Settings []BrokerSetting `json:"settings,omitempty"` // only for SettingsTopic
	metrics.Report

	Topics  map[string]metrics.Traffic `json:"topics,omitzero"`  // only for TrafficTopics, and then not nil
	History []metrics.Traffic          `json:"history,omitzero"` // only for HistoryTopic, and then not nil
	Queries []result.Running           `json:"queries,omitzero"` // only from AnswerAboutQueries, and then not nil
}

// Console is safe for concurrent use.
type Console struct {
	opt                      Options
	templates                map[string]*template.Template
	operations, reads, tails chan struct{} // semaphores; a tail is also a read
	lookups                  chan struct{} // a semaphore
	surveys                  surveys
	events                   *ingest.Writer
}

// New returns a console.
func New(o Options) *Console {
	return &Console{
		opt:        o,
		templates:  parseTemplates(),
		operations: make(chan struct{}, maxOperations),
		reads:      make(chan struct{}, o.MaxReads),
		tails:      make(chan struct{}, max(1, o.MaxReads*3/4)),
		lookups:    make(chan struct{}, lookupsPerRead*o.MaxReads),
		surveys:    surveys{byKey: map[string]surveyState{}, spaces: newSpaces()},
		events:     ingest.NewWriter(o.EventBytes),
	}
}

// Register adds the console's routes. Requests must carry their security.Caller.
func (c *Console) Register(mux *http.ServeMux) {
	methods := map[string][]string{"/": nil} // by path
	for _, r := range routes() {
		mux.Handle(r.method+" "+apiPrefix+r.path, c.guard(c.serveAPI(r)))
		methods[r.path] = append(methods[r.path], r.method)
	}
	for path, allowed := range methods {
		mux.Handle(apiPrefix+path, c.guard(serveNoRoute(allowed)))
	}
	mux.Handle(apiPrefix+"/topics/{topic}/keys/", c.guard(refuseKeyPath))
	for _, p := range pages() {
		mux.Handle("GET "+p.path, c.guard(c.servePage(p)))
	}
	mux.Handle("GET "+web.LoginPath, c.guard(c.serveLogin))
	mux.Handle("GET "+web.SignOnPath, c.guard(c.serveSignOn(c.opt.Auth.BeginSignOn)))
	mux.Handle("GET "+web.CallbackPath, c.guard(c.serveSignOn(c.finishSignOn)))
	mux.HandleFunc("/", c.serveUnknown)
	mux.Handle("GET "+web.StaticPath+"{file}", c.guard(http.FileServerFS(files).ServeHTTP))
	mux.Handle("GET "+apiPrefix+"/openapi.yaml", c.guard(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8") // browsers would download application/yaml
		http.ServeFileFS(w, r, files, "openapi.yaml")
	}))
}
