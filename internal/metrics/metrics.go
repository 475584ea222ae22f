// Package metrics holds the broker's Prometheus collectors, which docs/reference/metrics.md lists. One Metrics is
// created at startup, and each component gets its own part of it. The parts implement the components' observer
// interfaces without importing them.
package metrics

import (
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
)

// Options configures Metrics. The functions are called at each scrape.
type Options struct {
	Version string
	// MaxTopics bounds the topics that have their own series. The others share the label OtherTopics.
	MaxTopics int
	// Topics lists the existing topics, so that the series of deleted ones are removed. If nil, none are removed.
	Topics func() []string
	// Partitions lists the open partitions and their offsets. If nil, their metrics are omitted.
	Partitions func() []Partition
	// Groups lists the groups, sorted by name. If nil, their metrics are omitted.
	Groups func() []Group
	// MaxGroups bounds the groups that have their own series.
	MaxGroups int
	// Cache returns the memory of the batch cache. It may be nil.
	Cache func() CacheUsage
	// RedisUp reports whether the last attempt to reach the Redis that holds the records succeeded. If nil, the metric
	// is omitted.
	RedisUp func() bool
	// RedisMemory lists the primaries without asking Redis. If nil, their metrics are omitted.
	RedisMemory func() []RedisMemory
	// Waiting counts the partitions that Redis has lost and that are waiting for the remote tier. It may be nil.
	Waiting func() int
	// Peers describes the replicated cluster of which this process is a member. If nil, its metrics are omitted.
	Peers func() Peers
	// Backups describes the installation's backups, or returns nil if they are not known. If nil, their metrics are
	// omitted.
	Backups func() *Backups
}

// Metrics builds and holds the parts. The methods of all parts are safe for concurrent use, and those that record a
// measurement do not block.
type Metrics struct {
	Process *Process
	Clock   *Clock
	Disks   *Disks

	Listener     *Listener
	API          *API
	Traffic      *TrafficRecorder
	Logins       *Logins
	Access       *Access
	Audit        *Audit
	Validation   *Validation
	Groups       *Groups
	Shares       *Shares
	Transactions *Transactions

	Storage       *Storage
	Dictionaries  *Dictionaries
	Pressure      *Pressure
	L0            *L0
	Remote        *Remote
	SegmentEvents *SegmentEvents

	Worker       *Worker
	Archive      *Archive
	Upkeep       *Upkeep
	Compaction   *Compaction
	L0Collection *L0Collection
	RecoveryFile *RecoveryFile

	Catalog *Catalog
	Live    *Live
	Lookups *Lookups
	SQL     *SQL
	Views   *Views

	registry *registry
	topics   *topicSeries
	cache    cache
}

// New creates and registers the collectors.
func New(o Options) *Metrics {
	r := &registry{Registry: prometheus.NewRegistry()}
	addSnapshots(r, o)

	topics := newTopicSeries(r, o.MaxTopics, o.Topics)
	traffic := &TrafficRecorder{series: topics}
	listener := newListener(r)
	archive := newArchive(r, topics)
	upkeep := newUpkeep(r, o.MaxTopics)

	return &Metrics{
		Process: newProcess(r, o),
		Clock:   newClock(r),
		Disks:   newDisks(r),

		Listener:     listener,
		API:          newAPI(r, topics, traffic, listener.failures),
		Traffic:      traffic,
		Logins:       newLogins(r),
		Access:       newAccess(r),
		Audit:        newAudit(r),
		Validation:   newValidation(r),
		Groups:       newGroups(r),
		Shares:       newShares(r),
		Transactions: newTransactions(r),

		Storage:       newStorage(r, topics),
		Dictionaries:  newDictionaries(r),
		Pressure:      newPressure(r),
		L0:            newL0(r),
		Remote:        newRemote(r),
		SegmentEvents: newSegmentEvents(r),

		Worker:       newWorker(r, o.MaxTopics, archive, upkeep),
		Archive:      archive,
		Upkeep:       upkeep,
		Compaction:   newCompaction(r),
		L0Collection: newL0Collection(r),
		RecoveryFile: newRecoveryFile(r),

		Catalog: newCatalog(r),
		Live:    newLive(r),
		Lookups: newLookups(r),
		SQL:     newSQL(r),
		Views:   newViews(r),

		registry: r,
		topics:   topics,
		cache:    newCache(r, o.Cache),
	}
}

// addSnapshots registers the collectors that read their source at each scrape, and so need no part.
func addSnapshots(r *registry, o Options) {
	r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))

	if o.Partitions != nil {
		addPartitions(r, o)
	}
	if o.Groups != nil {
		addGroups(r, o)
	}
	if o.RedisMemory != nil {
		addRedisMemory(r, o.RedisMemory)
	}
	if o.Peers != nil {
		addPeers(r, o.Peers)
	}
	if o.Backups != nil {
		addBackups(r, o.Backups)
	}
}

// Handler serves the metrics in Prometheus's formats.
func (m *Metrics) Handler() http.Handler { return m.handlerFor(m.registry) }

// PublicHandler is Handler without the series that name a topic, a group, a view or the location of a backup.
func (m *Metrics) PublicHandler() http.Handler {
	return m.handlerFor(prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := m.registry.Gather()
		return slices.DeleteFunc(families, hasNames), err
	}))
}

func hasNames(family *dto.MetricFamily) bool {
	isName := func(label *dto.LabelPair) bool {
		return slices.Contains([]string{"topic", "group", "view", "location"}, label.GetName())
	}
	return slices.ContainsFunc(family.GetMetric(), func(series *dto.Metric) bool {
		return slices.ContainsFunc(series.GetLabel(), isName)
	})
}

func (m *Metrics) handlerFor(gatherer prometheus.Gatherer) http.Handler {
	h := promhttp.HandlerFor(gatherer, promhttp.HandlerOpts{MaxRequestsInFlight: 4})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m.topics.prune()
		m.cache.refresh()
		h.ServeHTTP(w, r)
	})
}
