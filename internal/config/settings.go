package config

import (
	"math"
	"sync"

	"github.com/korvet-io/korvet/internal/config/location"
)

// settings returns the table of all settings, in display order.
var settings = sync.OnceValue(func() []setting {
	rows := []setting{
		{name: "korvet.namespace", def: "korvet", field: func(c *Config) any { return &c.Namespace }, check: namespace,
			doc: "Prefix of every Redis key."},
		relativeRow(),
		allowAnonymousRow(),
		declaredRow(),
	}
	rows = append(rows, memorySettings()...)
	rows = append(rows, brokerSettings()...)
	rows = append(rows, securitySettings()...)
	rows = append(rows, groupSettings()...)
	rows = append(rows, shareSettings()...)
	rows = append(rows, streamsSettings()...)
	rows = append(rows, transactionSettings()...)
	rows = append(rows, aclSettings()...)
	rows = append(rows, redisSettings("korvet.redis.", "", func(c *Config) *Redis { return &c.Redis })...)
	rows = append(rows, childSettings()...)
	rows = append(rows, peerSettings()...)
	rows = append(rows, redisSettings("korvet.storage.local.redis.", "korvet.redis.", func(c *Config) *Redis {
		return &c.Messages
	})...)
	rows = append(rows, otherSettings()...)
	rows = append(rows, auditSettings()...)
	rows = append(rows, consoleSettings()...)
	rows = append(rows, sqlSettings()...)
	rows = append(rows, postgresSettings()...)
	rows = append(rows, schemaRegistrySettings()...)
	rows = append(rows, compressionSettings()...)
	rows = append(rows, remoteSettings()...)
	rows = append(rows, hdfsSettings()...)
	rows = append(rows, overflowSettings()...)
	rows = append(rows, sharedSettings()...)
	rows = append(rows, upkeepSettings()...)
	rows = append(rows, recoveryFileSettings()...)
	rows = append(rows, backupSettings()...)
	rows = append(rows, catalogSettings()...)
	rows = append(rows, remoteKafkaSettings()...)
	return rows
})

func brokerSettings() []setting {
	return []setting{
		{name: "korvet.broker.enabled", def: "true", field: func(c *Config) any { return &c.Broker.Enabled },
			doc: "Serves Kafka clients. With false, the process runs only the storage worker, like `korvet worker`."},
		{name: "korvet.broker.id", kafka: "broker.id", def: "0",
			field: func(c *Config) any { return &c.Broker.ID }, check: between(0, math.MaxInt32),
			doc: "Unique id of the broker. If two brokers share an id, the older one exits."},
		{name: "korvet.broker.host", def: LoopbackHost,
			field: func(c *Config) any { return &c.Broker.Host }, check: listenHost, canonical: location.Host,
			doc: "Address that the Kafka listener binds. " + opensWithLogins},
		{name: "korvet.broker.port", def: "9092", field: func(c *Config) any { return &c.Broker.Port }, check: port,
			doc: "Port of the Kafka listener; 0 picks a free one."},
		{name: "korvet.broker.advertised-host",
			field: func(c *Config) any { return &c.Broker.AdvertisedHost }, check: advertisedHost, canonical: location.Host,
			doc: "Host that clients connect to. The default is `korvet.broker.host`, " +
				"or localhost if that is a wildcard address."},
		{name: "korvet.broker.advertised-port", def: "0",
			field: func(c *Config) any { return &c.Broker.AdvertisedPort }, check: port,
			doc: "Port that clients connect to. 0 uses the listening port."},
		{name: "korvet.broker.max-request-bytes", kafka: "socket.request.max.bytes", def: "100MB",
			field: func(c *Config) any { return &c.Broker.MaxRequestBytes }, check: between(1024, math.MaxInt32),
			doc: "A connection that sends a larger request is closed." + followsTopics},
		{name: "korvet.broker.max-control-request-bytes", def: "8MB",
			field: func(c *Config) any { return &c.Broker.MaxControlRequestBytes }, check: between(64<<10, 1<<30),
			doc: "Size limit for requests other than Produce, which grow many times when decoded. " +
				"It also limits the total of those above 64 KiB."},
		{name: "korvet.broker.max-pending-bytes", def: "100MB",
			field: func(c *Config) any { return &c.Broker.MaxPendingBytes }, check: atLeast(1024),
			doc: "Total size of pending requests above which the broker stops reading sockets."},
		{name: "korvet.broker.resume-pending-bytes", def: "50MB",
			field: func(c *Config) any { return &c.Broker.ResumePendingBytes }, check: atLeast(0),
			doc: "Total size of pending requests below which reading resumes."},
		{name: "korvet.broker.max-connections", kafka: "max.connections", dynamic: true, def: "10000",
			field: func(c *Config) any { return &c.Broker.MaxConnections }, check: between(1, math.MaxInt32),
			doc: "Maximum client connections. Further connections wait."},
		{name: "korvet.broker.max-connections-per-ip", kafka: "max.connections.per.ip", dynamic: true, def: "0",
			field: func(c *Config) any { return &c.Broker.MaxConnectionsPerIP }, check: between(0, math.MaxInt32),
			doc: "Maximum connections per address, counted apart for the Kafka listeners, the HTTP port and the PostgreSQL " +
				"port. Further connections are closed. 0 means no limit."},
		{name: "korvet.broker.connections-max-idle-ms", kafka: "connections.max.idle.ms", def: "10m",
			field: func(c *Config) any { return &c.Broker.ConnectionsMaxIdle }, check: atLeast(1000),
			doc: "Idle time after which a connection is closed."},
		{name: "korvet.broker.frame-timeout", def: "30s",
			field: func(c *Config) any { return &c.Broker.FrameTimeout }, check: atLeast(1000),
			doc: "Time a client has to finish sending a request before it is disconnected."},
		{name: "korvet.broker.response-queue-timeout", def: "10s",
			field: func(c *Config) any { return &c.Broker.ResponseQueueTimeout }, check: atLeast(100),
			doc: "Time a client has to read a response before it is disconnected."},
		{name: "korvet.broker.shutdown-timeout", def: "8s",
			field: func(c *Config) any { return &c.Broker.ShutdownTimeout }, check: atLeast(0),
			doc: "How long a stopping broker waits for requests in flight."},
		{name: "korvet.broker.fetch-max-wait", def: "0ms",
			field: func(c *Config) any { return &c.Broker.FetchMaxWait }, check: atLeast(0),
			doc: "Cap on the wait time that a Fetch requests. 0 means no cap."},
		{name: "korvet.broker.fetch-max-bytes", kafka: "fetch.max.bytes", def: "55MB",
			field: func(c *Config) any { return &c.Broker.FetchMaxBytes }, check: between(1024, math.MaxInt32),
			doc: "Maximum size of the records in a Fetch response."},
		{name: "korvet.broker.fetch-partition-max-bytes", def: "0",
			field: func(c *Config) any { return &c.Broker.FetchPartitionMaxBytes }, check: between(0, math.MaxInt32),
			doc: "Cap on the bytes per partition that a Fetch requests. 0 means no cap."},
		{name: "korvet.broker.max-incremental-fetch-session-cache-slots",
			kafka: "max.incremental.fetch.session.cache.slots", def: "1000",
			field: func(c *Config) any { return &c.Broker.FetchSessions }, check: between(0, 1_000_000),
			doc: "Maximum cached fetch sessions (KIP-227)."},
		{name: tailCacheName, def: "64MB",
			field: func(c *Config) any { return &c.Broker.TailCacheBytes }, check: atLeast(0),
			doc: "Memory for the cache of recently appended and read batches, across all partitions. If this is not " +
				"set, the cache also [borrows idle memory](capacity.md#the-batch-cache)."},
		{name: "korvet.broker.produce-timeout", def: "5s",
			field: func(c *Config) any { return &c.Broker.ProduceTimeout }, check: atLeast(0),
			doc: "Time a batch may wait in the queue, and again for Redis, before REQUEST_TIMED_OUT. A batch " +
				"without idempotence waits four times as long for Redis, because its retry could duplicate it. " +
				"Unless you set this, such a batch may queue for 30 s. " +
				"The client's timeout applies if it is shorter or this is 0."},
		{name: "korvet.broker.max-batch-records", def: "150000",
			field: func(c *Config) any { return &c.Broker.MaxBatchRecords }, check: between(1, 1_000_000),
			doc: "A record batch with more records is refused with MESSAGE_TOO_LARGE." + followsTopics},
		{name: "korvet.broker.max-batch-decompressed-bytes", def: "16MB",
			field: func(c *Config) any { return &c.Broker.MaxBatchDecompressedBytes }, check: between(1024, 1<<30),
			doc: "A record batch that is larger when decompressed is refused with MESSAGE_TOO_LARGE." + followsTopics},
		{name: "korvet.broker.producer-id-expiration-ms", kafka: "producer.id.expiration.ms", dynamic: true, def: "1d",
			field: func(c *Config) any { return &c.Broker.ProducerIDExpiration }, check: atLeast(1),
			doc: "Idle time after which an idempotent producer's state is removed."},
		{name: "korvet.broker.auto-create-topics-enable", kafka: "auto.create.topics.enable", def: "true",
			field: func(c *Config) any { return &c.Broker.AutoCreateTopics },
			doc: "Creates a missing topic when a client requests it. " +
				"A matching `korvet.topics` pattern overrides this."},
		{name: "korvet.broker.num-partitions", kafka: "num.partitions", def: "1",
			field: func(c *Config) any { return &c.Broker.NumPartitions }, check: between(1, 10_000),
			doc: "Default partition count of new topics."},
		{name: "korvet.broker.min-insync-replicas", def: "1",
			field: func(c *Config) any { return &c.Broker.MinInsyncReplicas }, check: between(1, 101),
			doc: "Default [`min.insync.replicas`](redis-servers.md#replicas) of all topics. " +
				"With `korvet.peers`, it defaults to a majority of the machines, which every write needs."},
		{name: "korvet.broker.lease-duration", def: "3s",
			field: func(c *Config) any { return &c.Broker.LeaseDuration }, check: between(500, 600_000),
			doc: "How long a broker holds a partition after its last append. If the broker dies, " +
				"writes wait for the lease to expire."},
		{name: "korvet.broker.heartbeat-interval", def: "2s",
			field: func(c *Config) any { return &c.Broker.HeartbeatInterval }, check: between(100, 600_000),
			doc: "Interval between a broker's heartbeats to Redis. With `korvet.peers`, the default is " +
				peerHeartbeat.String() + "."},
		{name: "korvet.broker.stale-after", def: "6s",
			field: func(c *Config) any { return &c.Broker.StaleAfter }, check: between(200, 3_600_000),
			doc: "Time without a heartbeat after which a broker counts as dead. With `korvet.peers`, the default is " +
				peerStaleAfter.String() + ", or two heartbeat intervals if that is longer."},
	}
}

// redisSettings returns the rows of one Redis. If parent is not empty, that group's values are the defaults.
func redisSettings(group, parent string, of func(*Config) *Redis) []setting {
	rows := []setting{
		{name: "uri", field: func(c *Config) any { return &of(c).URI }, check: redisURIs,
			file: func(c *Config) *string { return &of(c).Files.URI },
			doc: "`redis://[user:password@]host[:port][/database]`; `rediss://` for TLS; " +
				"`redis+unix:///path` for a socket."},
		{name: "host", def: "localhost",
			field: func(c *Config) any { return &of(c).Host }, check: listenHost, canonical: location.Host,
			doc: "Host, when there is no uri."},
		{name: "port", def: "6379", field: func(c *Config) any { return &of(c).Port }, check: between(1, 65535),
			doc: "Port, when there is no uri."},
		{name: "username", field: func(c *Config) any { return &of(c).Username },
			doc: "User, when the uri has none."},
		{name: "password", field: func(c *Config) any { return &of(c).Password }, secret: true,
			file: func(c *Config) *string { return &of(c).Files.Password },
			doc:  "Password, when the uri has none."},
		{name: "timeout", def: "1m", field: func(c *Config) any { return &of(c).Timeout }, check: atLeast(10),
			doc: "How long a command may take before its connection is closed."},
		{name: "replicas", def: "-1", field: func(c *Config) any { return &of(c).Replicas }, check: between(-1, 100),
			doc: "Number of [replicas](redis-servers.md#replicas) of each primary. -1 means that korvet " +
				"counts them. With 0, nothing waits for replicas."},
		{name: "circuit-breaker.enabled", def: "true", field: func(c *Config) any { return &of(c).CircuitBreaker },
			doc: "Fails requests immediately while Redis is down."},
		{name: "circuit-breaker.open-duration", def: "30s",
			field: func(c *Config) any { return &of(c).CircuitOpenDuration }, check: atLeast(10),
			doc: "Longest pause between attempts to reconnect."},
		{name: "data-dir", field: func(c *Config) any { return &of(c).DataDir },
			doc: "Data directory of the child Redis, which starts if [no Redis is configured](processes.md#without-settings). " +
				"The default is `korvet/server` in the user's data directory."},
		{name: "child-maxmemory", def: "0",
			field: func(c *Config) any { return &of(c).ChildMaxMemory }, check: atLeast(0),
			doc: "`maxmemory` of a child Redis. 0 means a [part of the available memory](capacity.md#the-machine)."},
	}
	if parent != "" {
		rows = rows[:len(rows)-2] // one child Redis holds both metadata and messages
	}
	rows = append(rows, redisTopologySettings(of)...)
	for i := range rows {
		if parent != "" {
			rows[i].inherits = parent + rows[i].name
		}
		rows[i].name = group + rows[i].name
	}
	return rows
}

func otherSettings() []setting {
	return []setting{
		{name: "korvet.storage.local.write.connections", def: "8",
			field: func(c *Config) any { return &c.Storage.WriteConnections }, check: between(1, 256),
			doc: "Number of Redis connections for appends. A partition always uses the same one."},
		{name: "korvet.storage.worker.enabled", def: "true",
			field: func(c *Config) any { return &c.Storage.Worker.Enabled },
			doc: "Runs the storage worker in this process. All workers share the topics. Without any, " +
				"nothing is copied or removed."},
		{name: "korvet.storage.worker.tick-interval", kafka: "remote.log.manager.task.interval.ms", def: "1m",
			field: func(c *Config) any { return &c.Storage.Worker.Tick }, check: between(100, 86_400_000),
			doc: "Interval at which the worker checks for retention, compaction and copying. " +
				"DeleteRecords and a full Redis wake it earlier."},
		{name: "korvet.storage.worker.lease-duration", def: "2m",
			field: func(c *Config) any { return &c.Storage.Worker.Lease }, check: between(200, 86_400_000),
			doc: "Time before another worker replaces one that runs but makes no progress. " +
				"It must exceed the tick interval, and it caps the session timeout."},
		{name: "korvet.storage.worker.session-timeout", def: "10s",
			field: func(c *Config) any { return &c.Storage.Worker.Session }, check: between(200, 86_400_000),
			doc: "Time without a heartbeat after which a worker's topics move to other workers. " +
				"A worker sends five heartbeats in this time."},
		{name: "korvet.storage.worker.spill.directory",
			field: func(c *Config) any { return &c.Storage.Worker.SpillDir },
			doc: "Local directory in which the reconciler keeps L0 objects during a round; " +
				"by default the system's temporary directory, or `korvet.redis.data-dir` if that is not writable. " +
				"It should be on a disk, not in memory."},
		{name: "korvet.storage.worker.spill.max-bytes", def: "2GB",
			field: func(c *Config) any { return &c.Storage.Worker.SpillBytes }, check: between(16<<20, 1<<40),
			doc: "Disk space for one round of the reconciler. A larger backlog takes several rounds, " +
				"each with a data file per partition."},
		{name: "korvet.storage.worker.high-water-percent", def: "60",
			field: func(c *Config) any { return &c.Storage.Worker.HighWaterPercent }, check: between(5, 70),
			doc: "Share of Redis's `maxmemory` above which tiered topics leave Redis ahead of their local " +
				"retention: large open segments are sealed and copied, and copied segments are dropped, " +
				"oldest first. It cannot exceed 70, where producers begin to be throttled."},
		{name: "korvet.storage.worker.compaction.memory-bytes", kafka: "log.cleaner.dedupe.buffer.size", def: "128MB",
			field: func(c *Config) any { return &c.Storage.Worker.CompactionBytes }, check: between(1<<20, 1<<40),
			doc: "Memory for compaction's keys. Up to three quarters index the tables of tiered topics, at 4 bytes " +
				"a row; files beyond that are read at every copy. Passes in Redis share the rest, at about 32 bytes a " +
				"key; one that runs out ends early, and the next one continues."},
		{name: "korvet.storage.worker.compaction.threads", kafka: "log.cleaner.threads", def: "1",
			field: func(c *Config) any { return &c.Storage.Worker.CompactionThreads }, check: between(1, 64),
			doc: "Number of partitions compacted concurrently."},
		{name: "korvet.http.host", def: LoopbackHost,
			field: func(c *Config) any { return &c.HTTP.Host }, check: listenHost, canonical: location.Host,
			doc: "Address that the HTTP listener (console, catalog, health checks and metrics) binds. " + opensWithLogins},
		{name: AllowedHostsSetting, field: func(c *Config) any { return &c.HTTP.AllowedHosts },
			doc: "Further [host names](authentication.md#host-names), separated by commas, under which the HTTP port is served. " +
				"`" + consoleHostsSetting + "` is the same setting."},
		{name: "korvet.http.port", def: "8080", field: func(c *Config) any { return &c.HTTP.Port }, check: port,
			doc: "Port of the HTTP listener; 0 picks a free one."},
		{name: "korvet.http.advertised-port", def: "0",
			field: func(c *Config) any { return &c.HTTP.AdvertisedPort }, check: port,
			doc: "Port at which [commands](cli.md#the-http-port) reach the HTTP listener, if a container publishes it " +
				"under another number. 0 uses the listening port."},
		{name: "korvet.http.pprof", def: "false", field: func(c *Config) any { return &c.HTTP.Pprof },
			doc: "Serves Go profiles under /debug/pprof/. They expose internals and cost CPU time, " +
				"so use them only on trusted networks."},
		{name: "korvet.log.level", def: "info", field: func(c *Config) any { return &c.Log.Level }, check: logLevels,
			doc: "debug, info, warn or error, optionally followed by levels per component: `info,server=debug`. The " +
				"components are server, api, coordinator, dictionary, partition, redisstream, metadata, worker, " +
				"remote, catalog, peers and redis (the child)."},
		{name: "korvet.log.format", def: "text",
			field: func(c *Config) any { return &c.Log.Format }, check: oneOf("text", "json"),
			doc: "text or json."},
		{name: "korvet.metrics.max-groups", def: "1000",
			field: func(c *Config) any { return &c.Metrics.MaxGroups }, check: between(0, 1_000_000),
			doc: "Maximum groups with their own series in /metrics."},
		{name: "korvet.metrics.max-topics", def: "1000",
			field: func(c *Config) any { return &c.Metrics.MaxTopics }, check: between(0, 1_000_000),
			doc: "Maximum topics with their own series in /metrics. The others share the label `_other`."},
	}
}

// unsupportedGroups are prefixes of settings that this version does not support.
var unsupportedGroups = []string{"korvet.admin.", "korvet.ui."}

// followsTopics ends the description of each of the ExplicitLimits.
const followsTopics = " Unless you set this, it [grows with `max.message.bytes`](../guides/memory.md#large-messages)."

// opensWithLogins ends the description of the address of a port.
const opensWithLogins = "With logins or `korvet.allow-anonymous`, the default is [all addresses](processes.md#who-can-connect)."
