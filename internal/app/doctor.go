package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/admin/doctor"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
)

// diagnosis connects the checks of package doctor to a broker's settings.
type diagnosis struct {
	*config.Config
	timeout time.Duration
}

// Diagnose checks the installation that a broker's settings describe. timeout limits each check. With asClient, the
// installation may be on other machines, so no Redis is assumed at the default address.
func Diagnose(ctx context.Context, c *config.Config, timeout time.Duration, asClient bool) []doctor.Finding {
	d := diagnosis{new(*c), timeout}
	d.Redis.Timeout, d.Messages.Timeout = timeout, timeout
	if !d.Redis.Configured && d.Redis.URI == "" && (asClient || !redisResponds(ctx, d.Redis.Address())) {
		check := doctor.Check{Area: "redis"}
		report := check.Fail
		if asClient {
			report = check.Warn
		}
		return append(d.store(ctx), report("the settings name no Redis, and no broker of this user runs its own",
			"give the broker's settings with --config or --redis-uri, or start 'korvet server'"))
	}
	return doctor.Run(ctx, d.redis, d.durability, d.memory, d.disk, d.overflow, d.store, d.missingStore, d.tables,
		d.recovery, d.damagedEnds, d.columns, d.brokers)
}

func (d diagnosis) redis(ctx context.Context) []doctor.Finding {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	steps := []doctor.Step{d.redisHealth, redisClocks(d.Redis), sentinels(d.Redis)}
	if same, _ := sameRedis(d.Config); !same { // redisHealth reports the error
		steps = append(steps, redisClocks(d.Messages), sentinels(d.Messages))
	}
	findings := doctor.Run(ctx, steps...)
	slices.SortStableFunc(findings, func(a, b doctor.Finding) int { return cmp.Compare(a.Subject, b.Subject) })
	return findings
}

func (d diagnosis) redisHealth(ctx context.Context) (findings []doctor.Finding) {
	reports, err := CheckRedis(ctx, d.Config)
	if err != nil {
		findings = append(findings, doctor.Check{Area: "redis"}.Fail(err.Error(), doctor.RedisFix))
	}
	for _, r := range reports {
		findings = append(findings, doctor.Check{Area: "redis", Subject: r.Address}.Redis(r.Findings)...)
	}
	return findings
}

func redisClocks(r config.Redis) doctor.Step {
	return func(ctx context.Context) []doctor.Finding {
		client, err := metadataClient(r)
		if err != nil {
			return nil // redisHealth reports it
		}
		defer client.Close()
		var steps []doctor.Step
		for address, node := range client.Nodes() {
			steps = append(steps, func(ctx context.Context) []doctor.Finding {
				return doctor.Check{Area: "redis", Subject: address}.RedisClock(ctx, node)
			})
		}
		return doctor.Run(ctx, steps...)
	}
}

func sentinels(r config.Redis) doctor.Step {
	return func(ctx context.Context) []doctor.Finding {
		o, err := connOptions(r)
		if err != nil {
			return nil // redisHealth reports it
		}
		return doctor.Sentinels(ctx, o)
	}
}

func (d diagnosis) store(ctx context.Context) []doctor.Finding {
	r := &d.Storage.Remote
	check := doctor.Check{Area: "store", Subject: r.Path}
	if r.Path == "" {
		return nil // see missingStore
	}
	limited, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	store, findings := check.Store(limited, storeOptions(&r.S3))
	if r.Catalog.Type == "korvet" {
		return findings
	}
	return append(findings, d.externalCatalog(ctx, store))
}

// missingStore checks for tiered topics if the settings name no store.
func (d diagnosis) missingStore(ctx context.Context) []doctor.Finding {
	if d.Storage.Remote.Path != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	client, err := metadataClient(d.Redis)
	if err != nil {
		return nil // redisHealth reports it
	}
	defer client.Close()
	check := doctor.Check{Area: "store"}
	topics, err := metadata.ReadTopics(ctx, client, d.Namespace)
	if err != nil {
		const fix = "resolve the findings about Redis first"
		return []doctor.Finding{check.Warn("cannot check whether a topic needs a store: "+err.Error(), fix)}
	}
	maps.DeleteFunc(topics, func(_ string, t *metadata.Topic) bool { return !topicconfig.Tiered(t.Configs) })
	return []doctor.Finding{check.NoStore(slices.Sorted(maps.Keys(topics)))}
}

// externalCatalog asks for a table that does not exist, which needs a login but reads nothing from the store.
func (d diagnosis) externalCatalog(ctx context.Context, store objstore.Store) doctor.Finding {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	check := doctor.Check{Area: "catalog", Subject: d.Storage.Remote.Catalog.Type}
	// Opening a missing SQLite file would create it, perhaps for the wrong user.
	if source, ok := strings.CutPrefix(d.Storage.Remote.Catalog.URI, "sqlite://"); ok {
		file, _, _ := strings.Cut(source, "?")
		if _, err := os.Stat(file); errors.Is(err, os.ErrNotExist) {
			return check.Warn(file+" does not exist on this machine",
				"correct korvet.storage.remote.catalog.uri, unless the first tiered topic is still to be created")
		}
	}
	table, err := externalCatalog(d.Config, store)
	if err == nil {
		_, _, err = table(d.Namespace, fmt.Sprint("korvet_doctor_", time.Now().UnixNano())).Load(ctx)
	}
	if err != nil && !errors.Is(err, chain.ErrNoTable) {
		return check.Fail(err.Error(), "make sure that the catalog is running, and check "+
			"korvet.storage.remote.catalog.uri and the credentials in korvet.storage.remote.catalog.properties")
	}
	return check.Pass("the catalog responds")
}

func (d diagnosis) brokers(ctx context.Context) (findings []doctor.Finding) {
	check := doctor.Check{Area: "broker"}
	brokers, clusterID, err := d.readBrokers(ctx)
	if err != nil {
		return []doctor.Finding{check.Warn("cannot read the list of brokers: "+err.Error(),
			"resolve the findings about Redis first")}
	}
	for _, n := range brokers.Silent {
		findings = append(findings, check.Warn(
			fmt.Sprintf("broker %d on %s has stopped sending heartbeats", n.ID, n.Host),
			"read its log and restart it, unless it was removed on purpose"))
	}
	if len(brokers.Live) == 0 {
		return append(findings, check.Warn("no broker is running in namespace "+d.Namespace+", so advertised "+
			"addresses and the built-in catalog were not checked",
			"start one with 'korvet server' or 'systemctl start korvet'"))
	}
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	steps := append(d.kafkaSteps(brokers.Live, clusterID), d.httpSteps(brokers.Live, clusterID)...)
	return append(findings, doctor.Run(ctx, steps...)...)
}

func (d diagnosis) readBrokers(ctx context.Context) (brokers metadata.Brokers, clusterID string, err error) {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	client, err := metadataClient(d.Redis)
	if err != nil {
		return brokers, "", err
	}
	defer client.Close()
	brokers, err = metadata.ReadBrokers(ctx, client, d.Namespace, d.Broker.StaleAfter)
	if err != nil || len(brokers.Live) == 0 {
		return brokers, "", err
	}
	slices.SortFunc(brokers.Live, func(a, b metadata.Node) int { return cmp.Compare(a.ID, b.ID) })
	marker, err := metadata.ReadMarker(ctx, client, d.Namespace)
	return brokers, marker.ClusterID, err
}

func (d diagnosis) kafkaSteps(nodes []metadata.Node, clusterID string) (steps []doctor.Step) {
	configured, byAddress := d.Broker.Listeners(), map[string][]doctor.Listener{}
	for _, n := range nodes {
		endpoints := map[string]metadata.Endpoint{"": {Host: n.Host, Port: n.Port}}
		maps.Copy(endpoints, n.Listeners)
		for name, e := range endpoints {
			i := slices.IndexFunc(configured, func(l config.Listener) bool { return l.Name == name })
			l := configured[max(0, i)]
			address := net.JoinHostPort(strings.Trim(e.Host, "[]"), strconv.Itoa(int(e.Port)))
			byAddress[address] = append(byAddress[address], doctor.Listener{
				Broker: n.ID, ClusterID: clusterID, Settings: l.Group, TLS: l.TLS.Enabled, SASL: l.SASL.Enabled,
				Public: !doctor.IsLoopback(l.Host),
			})
		}
	}
	for _, address := range slices.Sorted(maps.Keys(byAddress)) {
		steps = append(steps, func(ctx context.Context) []doctor.Finding {
			return doctor.Check{Area: "broker", Subject: address}.Advertised(ctx, byAddress[address])
		})
	}
	return steps
}

// httpSteps assumes that all brokers have our HTTP settings, because they do not register that address.
func (d diagnosis) httpSteps(nodes []metadata.Node, clusterID string) (steps []doctor.Step) {
	scheme, seen := "http://", map[string]bool{}
	if d.HTTP.TLS.Enabled {
		scheme = "https://"
	}
	for _, n := range nodes {
		host := strings.Trim(d.HTTP.Host, "[]")
		if net.ParseIP(host).IsUnspecified() {
			host = strings.Trim(n.Host, "[]")
		}
		if seen[host] || d.HTTP.Port == 0 {
			continue
		}
		seen[host] = true
		url := scheme + net.JoinHostPort(host, strconv.Itoa(d.HTTP.Port))
		catalog := d.Storage.Remote.Path != "" && d.Storage.Remote.Catalog.Enabled
		steps = append(steps, func(ctx context.Context) []doctor.Finding {
			return doctor.Check{Area: "http", Subject: url}.HTTP(ctx, clusterID, catalog)
		})
	}
	return steps
}

// identify names the cluster in a response of /readyz, so that doctor can distinguish a broker from another process.
func (b *Broker) identify(h http.Header) {
	if p := b.current(); p != nil && p.server != nil {
		h.Set(doctor.ClusterHeader, p.store.Cluster.ID())
	}
}
