package api

import (
	"github.com/korvet-io/korvet/internal/kafka/batchlimit"
	"github.com/korvet-io/korvet/internal/kafka/server"
)

// handlers has one handler for each family of requests. No handler refers to another, or to the API.
type handlers struct {
	produce     *produceHandler
	fetch       *fetchHandler
	logs        *logHandler
	metadata    *metadataHandler
	cluster     *clusterHandler
	topics      *topicHandler
	configs     *configHandler
	groups      *groupHandler
	offsets     *offsetHandler
	txns        *transactionHandler
	streams     *streamsHandler
	shareGroups *shareGroupHandler
	shareFetch  *shareFetchHandler
	security    *securityHandler
	clients     *clientHandler
}

func newHandlers(d *Deps, s *Settings, shared *collaborators) *handlers {
	return &handlers{
		produce:     newProduceHandler(d, s, shared),
		fetch:       newFetchHandler(d, s, shared),
		logs:        newLogHandler(d, shared),
		metadata:    newMetadataHandler(d, s, shared),
		cluster:     newClusterHandler(d, shared),
		topics:      newTopicHandler(d, s, shared),
		configs:     newConfigHandler(d, s, shared),
		groups:      newGroupHandler(d, s, shared),
		offsets:     newOffsetHandler(d, s, shared),
		txns:        newTransactionHandler(d, shared),
		streams:     newStreamsHandler(d, s, shared),
		shareGroups: newShareGroupHandler(d, s, shared),
		shareFetch:  newShareFetchHandler(d, s, shared),
		security:    newSecurityHandler(d, shared),
		clients:     newClientHandler(d, shared),
	}
}

// collaborators are the parts that several handlers share. Each exists once per API, because some hold a cache or a
// memory budget. This struct is only passed to constructors: a handler keeps just the parts that it uses.
type collaborators struct {
	lookup    *topicLookup
	editor    *topicEditor
	batches   *batchChecker
	brokers   *brokerRoster
	redirects *redirector
	failures  *failureReporter
	throttle  *throttler
	decoder   *requestDecoder

	limits      *batchlimit.Policy
	fetchMemory *server.Pool // records in the responses to Fetch and ShareFetch
}

func newCollaborators(d *Deps, s *Settings) *collaborators {
	limits := &batchlimit.Policy{Settings: s.Batches, Redis: d.Primaries}
	return &collaborators{
		lookup: &topicLookup{topics: d.Topics, schema: d.Schema},
		editor: &topicEditor{
			topics:              d.Topics,
			views:               d.Views,
			replicas:            d.Replicas,
			schema:              d.Schema,
			numPartitions:       s.NumPartitions,
			maxPartitions:       s.MaxPartitions,
			maxPartitionsTotal:  s.MaxPartitionsTotal,
			maxConfigValueBytes: s.MaxConfigValueBytes,
		},
		batches:   &batchChecker{topics: d.Topics, now: d.Now, log: d.Log, limits: limits},
		brokers:   &brokerRoster{cluster: d.Cluster, members: d.Members},
		redirects: &redirector{cluster: d.Cluster, epochs: d.Epochs, now: d.Now},
		failures:  &failureReporter{metrics: d.Metrics},
		throttle:  &throttler{quotas: d.Quotas, now: d.Now, metrics: d.Metrics},
		decoder: &requestDecoder{
			maxControlRequestBytes: s.MaxControlRequestBytes,
			control:                newSizeBudget(s.MaxControlRequestBytes, smallControl),
		},

		limits:      limits,
		fetchMemory: server.NewPool(s.FetchMemoryBytes),
	}
}
