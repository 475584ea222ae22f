package app

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/kafka/relay"
	"github.com/korvet-io/korvet/internal/query/confine"
	"github.com/korvet-io/korvet/internal/redis/mailbox"
	"github.com/korvet-io/korvet/internal/web"
	"github.com/korvet-io/korvet/internal/web/console"
)

const (
	brokerStatusTimeout = time.Second
	// budgetPerConsoleRead of korvet.memory-budget allows one read of records at a time.
	budgetPerConsoleRead = 128 << 20
	// eventsShare divides korvet.memory-budget into the memory for requests that write events.
	eventsShare = 16
)

// consoleRoutes returns nil if this process serves no console.
func (h *httpService) consoleRoutes(auth *web.Auth) func(*http.ServeMux) {
	if !h.servesConsole() {
		return nil
	}

	c := &h.cfg
	o := console.Options{
		Version: h.opt.Version, Auth: auth,
		Catalog: c.Storage.Remote.Catalog.Enabled, CatalogToken: c.Storage.Remote.Catalog.Token != "",
		ServesFiles: servesFiles(c),
		MaxReads:    max(2, int(c.Memory.Budget/budgetPerConsoleRead)), Access: h.access, Cluster: h.console.Load,
		Log: h.log.With(componentKey, "server"), Registry: c.SchemaRegistry.Enabled,
		SQL: h.queries, RefuseSQL: h.refuseSQL, Postgres: h.postgresPort(),
		MaxPasswordLifetime: c.Console.MaxPasswordLifetime,
		EventBytes:          int64(c.Memory.Budget / eventsShare), Audit: h.audit,
	}
	address := url.URL{Scheme: "http", Host: localAddress(h.ports.http), Path: "/"}
	if c.HTTP.TLS.Enabled {
		address.Scheme = "https"
	}
	h.log.Info("serving the console", "url", address.String())
	logWhySQLIsOff(h.log, c, confine.Check(), h.queries.CheckInstalled())
	return console.New(o).Register
}

func (h *httpService) servesConsole() bool { return h.cfg.Console.Enabled && h.cfg.Broker.Enabled }

// shownSettings returns the settings as `korvet config` prints them, with secrets masked.
func (h *httpService) shownSettings() (list []console.BrokerSetting) {
	for _, v := range h.opt.Values {
		if v.Name == backend.RemotePathSetting && h.cfg.Storage.Remote.InDataDir {
			v.Text, v.Origin = h.cfg.Storage.Remote.Path, "from korvet.redis.data-dir"
		}
		list = append(list,
			console.BrokerSetting{Name: v.Name, Value: v.Text, Source: v.Origin, Changed: v.Given(), Doc: v.Doc()})
	}
	return list
}

func statusMailboxPrefix(namespace string) string { return namespace + ":broker:status:" }

// runConsole connects the console to the cluster. A broker without a console still responds to other brokers' consoles.
func (h *httpService) runConsole(ctx context.Context, p *parts) {
	if p.kafka == nil {
		return
	}
	self := p.store.Cluster.Self().ID
	log := h.log.With(componentKey, "server")
	kafka := relay.New(p.kafka.server, p.redis, h.cfg.Namespace, self, p.store.Cluster.Nodes, log)
	peers := mailbox.New[string, console.BrokerStatus](p.redis, statusMailboxPrefix(h.cfg.Namespace), self, log)
	status := func(_ context.Context, topic string) console.BrokerStatus {
		if topic == console.SettingsTopic {
			return console.BrokerStatus{Settings: h.shownSettings()}
		}
		if answer, ok := console.AnswerAboutQueries(h.queries, topic); ok {
			return answer
		}
		if name, ok := console.HistoryTopic(topic); ok {
			return console.BrokerStatus{History: h.metrics.Traffic.TopicHistory(name)}
		}
		if topics, ok := console.TrafficTopics(topic); ok {
			return console.BrokerStatus{Topics: h.metrics.Traffic.TopicTraffic(topics)}
		}
		return console.BrokerStatus{
			Version: h.opt.Version, Problems: slices.Concat(h.health.notReady(), h.health.notes()),
			Report: h.metrics.Traffic.Report(topic),
		}
	}
	keys := p.newKeyFinder()
	h.running.Go(func() { keys.Run(ctx) })
	h.console.Store(&console.Cluster{
		Running: ctx, Metadata: p.store, Client: kafka.Client, Full: p.memory.FullSnapshots, Freshness: p.freshness(),
		ACLs: p.acls, Advice: p.layoutAdvice(), RequestCopy: p.requestCopy, Live: p.live, Keys: keys, Quotas: p.quotas,
		Durability: p.durability(),
		Views:      h.runViews(ctx, p, kafka),
		Requestor:  kafka.Requestor,
		Storage:    inspect.Live{Namespace: h.cfg.Namespace, Messages: p.localStore, Tier: p.tier},
		Registry:   newRegistry(p, h.cfg.SchemaRegistry.Level()),
		Status: func(ctx context.Context, broker int32, topic string) (console.BrokerStatus, error) {
			if broker == self {
				return status(ctx, topic), nil
			}
			return peers.Call(ctx, broker, brokerStatusTimeout, topic)
		},
	})
	h.running.Go(func() {
		<-ctx.Done()
		h.sqlUsers.Wait()
		h.queries.Close()
	})
	h.running.Go(func() {
		// a single broker reads no mailbox
		for tick := time.Tick(250 * time.Millisecond); len(p.store.Cluster.Nodes()) < 2; {
			select {
			case <-tick:
			case <-ctx.Done():
				return
			}
		}
		h.running.Go(func() { kafka.Serve(ctx) })
		peers.Serve(ctx, status)
	})
}
