package app

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/admin/durability"
	"github.com/korvet-io/korvet/internal/admin/inspect"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/kafka/relay"
	"github.com/korvet-io/korvet/internal/redis/mailbox"
	"github.com/korvet-io/korvet/internal/web"
	"github.com/korvet-io/korvet/internal/web/console"
)

const (
	brokerStatusTimeout = time.Second
	// budgetPerConsoleRead of korvet.memory-budget allows one read of records at a time.
	budgetPerConsoleRead = 128 << 20
)

// consoleRoutes returns nil if this process serves no console.
func (b *Broker) consoleRoutes(auth *web.Auth) func(*http.ServeMux) {
	c := &b.cfg
	if !c.Console.Enabled || !c.Broker.Enabled {
		return nil
	}
	o := console.Options{
		Version: b.opt.Version, Auth: auth, AllowRemote: c.Console.AllowRemote,
		Hosts:   c.Console.Hosts(),
		Catalog: c.Storage.Remote.Catalog.Enabled, CatalogToken: c.Storage.Remote.Catalog.Token != "",
		MaxReads: max(2, int(c.Memory.Budget/budgetPerConsoleRead)), Access: b.httpAccess, Cluster: b.console.Load,
		Log: b.log.With(componentKey, "server"), Registry: c.SchemaRegistry.Enabled,
	}
	for _, l := range b.kafka {
		o.Hosts = append(o.Hosts, l.AdvertisedHost)
	}
	if o.AllowRemote && auth == nil {
		b.log.Warn("korvet.console.allow-remote is set without authentication: " +
			"anyone who reaches the HTTP port can read and delete topics")
	}
	address := url.URL{Scheme: "http", Host: b.HTTPAddr(), Path: "/"}
	if c.HTTP.TLS.Enabled {
		address.Scheme = "https"
	}
	b.log.Info("serving the console", "url", address.String())
	return console.New(o).Register
}

// shownSettings returns the settings as `korvet config` prints them, with secrets masked.
func (b *Broker) shownSettings() (list []console.BrokerSetting) {
	for _, v := range b.opt.Values {
		if v.Name == backend.RemotePathSetting && b.cfg.Storage.Remote.InDataDir {
			v.Text, v.Origin = b.cfg.Storage.Remote.Path, "from korvet.redis.data-dir"
		}
		list = append(list,
			console.BrokerSetting{Name: v.Name, Value: v.Text, Source: v.Origin, Changed: v.Given(), Doc: v.Doc()})
	}
	return list
}

func statusMailboxPrefix(namespace string) string { return namespace + ":broker:status:" }

// runConsole connects the console to the cluster. A broker without a console still responds to other brokers' consoles.
func (b *Broker) runConsole(ctx context.Context, p *parts) {
	if p.server == nil {
		return
	}
	self, log := p.store.Cluster.Self().ID, b.log.With(componentKey, "server")
	kafka := relay.New(p.server, p.redis, b.cfg.Namespace, self, p.store.Cluster.Nodes, log)
	peers := mailbox.New[string, console.BrokerStatus](p.redis, statusMailboxPrefix(b.cfg.Namespace), self, log)
	status := func(_ context.Context, topic string) console.BrokerStatus {
		if topic == console.SettingsTopic {
			return console.BrokerStatus{Settings: b.shownSettings()}
		}
		return console.BrokerStatus{
			Version: b.opt.Version, Problems: slices.Concat(b.notReady(), b.notes()), Report: b.metrics.Report(topic),
		}
	}
	b.console.Store(&console.Cluster{
		Running: ctx, Metadata: p.store, Client: kafka.Client, Full: p.fullReports, Freshness: b.freshness(p),
		ACLs: p.acls,
		Durability: durability.Source{
			Namespace: b.cfg.Namespace, Stale: b.cfg.Broker.StaleAfter, Metadata: p.redis, Messages: p.shares.redis,
		},
		Storage:  inspect.Live{Namespace: b.cfg.Namespace, Messages: p.localStore, Tier: p.tier},
		Registry: newRegistry(p, b.cfg.SchemaRegistry.Level()),
		Status: func(ctx context.Context, broker int32, topic string) (console.BrokerStatus, error) {
			if broker == self {
				return status(ctx, topic), nil
			}
			return peers.Call(ctx, broker, brokerStatusTimeout, topic)
		},
	})
	b.running.Go(func() { b.metrics.RecordTraffic(ctx) })
	b.running.Go(func() {
		// a single broker reads no mailbox
		for tick := time.Tick(250 * time.Millisecond); len(p.store.Cluster.Nodes()) < 2; {
			select {
			case <-tick:
			case <-ctx.Done():
				return
			}
		}
		b.running.Go(func() { kafka.Serve(ctx) })
		peers.Serve(ctx, status)
	})
}
