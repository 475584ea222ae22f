// Package metrics holds the broker's Prometheus collectors, which docs/reference/metrics.md lists. One Metrics is
// created at startup and passed to the other packages. It implements their observer interfaces without importing them.
package metrics

import (
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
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
}

// Metrics records the broker's measurements. All methods are safe for concurrent use and do not block.
type Metrics struct {
	registry     *prometheus.Registry
	topics       *topicSeries
	storage      storage
	cache        cache
	groups       groups
	shares       shares
	transactions transactions
	access       access
	querySeconds *prometheus.HistogramVec
	validated    *prometheus.CounterVec
	worker       worker
	compaction   compaction
	remote       remote
	l0           l0
	archive      archive
	upkeep       upkeep
	live         live
	clock        clock
	backup       backup
	disks        disks
	logins       logins
	traffic      trafficHistory
	topicTraffic topicTraffic
	listed       []definition

	requestSeconds     *prometheus.HistogramVec
	frameBytes         *prometheus.HistogramVec
	connections        prometheus.Gauge
	pendingBytes       prometheus.Gauge
	backpressureConns  prometheus.Gauge
	backpressureTotal  *prometheus.CounterVec
	failures           *prometheus.CounterVec
	brokerUp, redisUp  prometheus.Gauge
	redisUpNow         func() bool
	waiting            func() int
	applicationVersion *prometheus.GaugeVec
}

// definition is one metric's entry in docs/reference/metrics.md.
type definition struct {
	name, kind, help string
	labels           []string
}

// seconds are the default histogram buckets for durations, from 50 µs to 10 s.
var seconds = []float64{.00005, .0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10}

// New creates and registers the collectors.
func New(o Options) *Metrics {
	m := &Metrics{registry: prometheus.NewRegistry(), redisUpNow: o.RedisUp, waiting: o.Waiting}
	m.registry.MustRegister(collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m.requestSeconds = m.histogram("korvet_broker_request_seconds",
		"Time from reading a request to writing its response; result is ok, error, none (no response "+
			"expected) or closed.", seconds, "api_key", "result")
	m.frameBytes = m.histogram("korvet_broker_frame_size_bytes", "Size of whole frames; direction is in or out.",
		prometheus.ExponentialBuckets(64, 8, 8), "direction", "api_key")
	m.connections = m.gauge("korvet_broker_connections", "Open connections of Kafka clients.").WithLabelValues()
	m.pendingBytes = m.gauge("korvet_broker_pending_bytes",
		"Bytes of requests that await a response.").WithLabelValues()
	m.backpressureConns = m.gauge("korvet_broker_backpressure_connections",
		"Connections that are not read because too many bytes are pending.").WithLabelValues()
	m.backpressureTotal = m.counter("korvet_broker_backpressure_transitions_total",
		"Times that reading requests was paused or resumed; action is pause or resume.", "action")
	m.failures = m.counter("korvet_broker_failures_total",
		"Errors returned to clients and connections closed by the broker, by operation and cause.",
		"operation", "error_type")
	m.brokerUp = m.gauge("korvet_broker_up", "1 while the broker serves requests.").WithLabelValues()
	if o.RedisUp != nil {
		m.redisUp = m.gauge("korvet_redis_up", "1 while the Redis that holds the records responds.").WithLabelValues()
	}
	m.applicationVersion = m.gauge("korvet_application_build", "Always 1.", "name", "version")
	m.applicationVersion.WithLabelValues("korvet", o.Version).Set(1)
	m.storage = newStorage(m)
	m.cache = newCache(m, o.Cache)
	m.logins = newLogins(m)
	m.clock = newClock(m)
	m.backup = newBackup(m)
	m.disks = newDisks(m)
	m.groups = newGroups(m)
	m.shares = newShares(m)
	m.transactions = newTransactions(m)
	m.access = newAccess(m)
	m.validated = newValidated(m)
	m.worker = newWorker(m, o.MaxTopics)
	m.compaction = newCompaction(m)
	m.l0 = newL0(m)
	m.remote = newRemote(m, o.MaxTopics)
	m.archive = newArchive(m, o.MaxTopics)
	m.upkeep = newUpkeep(m)
	m.live = newLive(m)
	m.querySeconds = newQuerySeconds(m)
	m.topics = newTopicSeries(m, o.MaxTopics, o.Topics)
	if o.Partitions != nil {
		m.addPartitions(o)
	}
	if o.Groups != nil {
		m.addGroups(o)
	}
	if o.RedisMemory != nil {
		m.addRedisMemory(o.RedisMemory)
	}
	if o.Peers != nil {
		m.addPeers(o.Peers)
	}
	return m
}

// Handler serves the metrics in Prometheus's formats.
func (m *Metrics) Handler() http.Handler {
	h := promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{MaxRequestsInFlight: 4})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m.topics.prune()
		m.cache.refresh()
		if m.redisUpNow != nil {
			m.redisUp.Set(number(m.redisUpNow()))
		}
		if m.waiting != nil {
			m.remote.waiting.Set(float64(m.waiting()))
		}
		h.ServeHTTP(w, r)
	})
}

// Up records whether the broker is serving requests.
func (m *Metrics) Up(up bool) { m.brokerUp.Set(number(up)) }

func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func (m *Metrics) define(kind, name, help string, labels []string) {
	m.listed = append(m.listed, definition{name: name, kind: kind, help: help, labels: labels})
}

func (m *Metrics) counter(name, help string, labels ...string) *prometheus.CounterVec {
	m.define("counter", name, help, labels)
	v := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	m.registry.MustRegister(v)
	return v
}

func (m *Metrics) gauge(name, help string, labels ...string) *prometheus.GaugeVec {
	m.define("gauge", name, help, labels)
	v := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels)
	m.registry.MustRegister(v)
	return v
}

// describeGauge defines a gauge whose values a collector supplies at each scrape.
func (m *Metrics) describeGauge(name, help string, labels ...string) *prometheus.Desc {
	m.define("gauge", name, help, labels)
	return prometheus.NewDesc(name, help, labels, nil)
}

func (m *Metrics) histogram(name, help string, buckets []float64, labels ...string) *prometheus.HistogramVec {
	m.define("histogram", name, help, labels)
	v := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets}, labels)
	m.registry.MustRegister(v)
	return v
}

func observe(o prometheus.Observer, took time.Duration) { o.Observe(took.Seconds()) }
