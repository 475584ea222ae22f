package app

import (
	"context"
	"crypto/tls"
	"errors"
	"os"
	"sync"
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/health/container"
	"github.com/korvet-io/korvet/internal/manual"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/web"
	"github.com/korvet-io/korvet/internal/web/console"
	"github.com/korvet-io/korvet/internal/web/docsite"
	"github.com/korvet-io/korvet/internal/web/restcatalog"
	"github.com/korvet-io/korvet/internal/web/tablefiles"
)

// httpService serves the HTTP port: health, metrics, the catalog, the console and the schema registry. It responds
// before Redis is reached.
type httpService struct {
	*process
	ports   *ports
	health  health
	current func() *parts // returns nil until Redis was reached

	childDir string // the data directory of the child Redis; empty without one

	server       *web.Server
	catalogGuard *catalogGuard        // nil unless a standalone worker serves the catalog without a login
	catalog      *restcatalog.Catalog // nil without one
	files        *tablefiles.Server   // nil without a catalog
	policy       filePolicy           // for files
	queries      *engine.Engine
	sqlUsers     sync.WaitGroup                  // the PostgreSQL port's server and the refresher of views, which must end before the engine
	console      atomic.Pointer[console.Cluster] // nil until Redis was reached
}

// start begins to answer the health checks and to serve the manual, which need nothing from the data directory.
func (h *httpService) start(a *authentication) {
	docs := docsite.Handler(manual.Builtin, h.servesConsole())
	h.server = web.New(h.guard(), h.withProgress(h.state.list), docs, a.logins.httpErrorLog())

	socket := h.limitPerAddress(h.ports.http)
	if certificate := h.ports.certificates[web.ListenerName]; certificate != nil {
		socket = tls.NewListener(socket, certificate.Config())
	}
	h.running.Go(func() {
		if err := h.server.Serve(socket); err != nil {
			h.fail(err)
		}
	})

	if h.opt.InContainer {
		h.running.Go(func() {
			if err := h.serveContainerCheck(); err != nil {
				h.log.Warn("the container's health check cannot reach this process", "error", err)
			}
		})
	}
}

// guard returns the check that every request to the port must pass.
func (h *httpService) guard() web.Guard {
	g := web.Guard{
		Hosts:     h.cfg.HTTP.Hosts(),
		IsExposed: !h.ports.httpAddr().IP.IsLoopback(),
		HasLogins: h.cfg.AuthenticatesHTTP(), AllowsAnonymous: h.cfg.AllowAnonymous,
		Audit: h.audit,
	}
	for _, l := range h.cfg.Broker.Listeners() {
		g.Hosts = append(g.Hosts, l.AdvertisedHost)
	}
	if hostname, err := os.Hostname(); err == nil {
		g.Hosts = append(g.Hosts, hostname)
	}
	g.Hosts = append(g.Hosts, h.cfg.HTTP.Host)

	if certificate := h.ports.certificates[web.ListenerName]; certificate != nil {
		g.Certificate = certificate.Leaf
	}
	return g
}

func (h *httpService) serveContainerCheck() error {
	socket, err := container.Listen()
	if err != nil {
		return err
	}
	return h.server.ServeReadiness(socket)
}

// open adds the other routes.
func (h *httpService) open(a *authentication) {
	auth := a.httpAuth(h.ports.httpAddr())
	o := web.Options{
		NotReady: h.withProgress(h.health.notReady), Notes: h.health.notes,
		Metrics: h.notingScrapes(h.metrics.Handler()), PublicMetrics: h.notingScrapes(h.metrics.PublicHandler()),
		Profiles: h.cfg.HTTP.Pprof,
		Access:   h.access, Auth: auth,
		Identify: h.health.identify, Registry: h.schemaAPI(),
	}
	h.addCatalog(&o, a)
	h.queries = h.newQueryEngine(&o)
	o.Console = h.consoleRoutes(auth)
	h.server.Open(o)
}

// access returns the rights of an HTTP request's caller.
func (h *httpService) access(ctx context.Context) (acl.Access, error) {
	if !h.cfg.ACL.Enabled {
		return acl.Access{}, nil
	}
	p := h.current()
	if p == nil {
		return acl.Access{}, errors.New("the broker is starting: the ACLs are not loaded yet")
	}
	return p.acls.Access(ctx, security.CallerFrom(ctx))
}
