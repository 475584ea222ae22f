package topicconfig

// Names that the code refers to.
const (
	cleanupPolicy         = "cleanup.policy"
	compressionType       = "compression.type"
	segmentBytes          = "segment.bytes"
	segmentMs             = "segment.ms"
	retentionMs           = "retention.ms"
	retentionBytes        = "retention.bytes"
	localRetentionMs      = "local.retention.ms"
	localRetentionBytes   = "local.retention.bytes"
	deleteRetentionMs     = "delete.retention.ms"
	minCompactionLagMs    = "min.compaction.lag.ms"
	maxCompactionLagMs    = "max.compaction.lag.ms"
	remoteStorageEnable   = "remote.storage.enable"
	valueFormat           = "remote.storage.iceberg.value.format"
	keyFormat             = "remote.storage.iceberg.key.format"
	valueUnwrap           = "remote.storage.iceberg.value.unwrap"
	deleteMarkers         = "remote.storage.iceberg.value.delete.markers"
	targetLagMs           = "remote.storage.iceberg.target.lag.ms"
	remoteColumns         = "remote.storage.iceberg.columns"
	clusterBy             = "remote.storage.iceberg.cluster.by"
	remoteCopyDisable     = "remote.log.copy.disable"
	remoteDeleteOnDisable = "remote.log.delete.on.disable"
	remoteCopyLagMs       = "remote.copy.lag.ms"
	remoteCopyLagBytes    = "remote.copy.lag.bytes"
	storageCompression    = "storage.compression.type"
	storageDictionary     = "storage.compression.dictionary.enabled"
	storageLayout         = "storage.layout"
	defaultSegmentBytes   = 128 << 20
	defaultSegmentMs      = 24 * 60 * 60 * 1000
	defaultTargetLagMs    = "300000"
	maxDecompressedBytes  = 2147483639 // Kafka's largest array
	longMax               = "9223372036854775807"
)

// table returns all settings, sorted by name.
func table() []Setting {
	return []Setting{
		{Name: cleanupPolicy, Type: List, Default: "delete", BrokerName: "log.cleanup.policy", Effect: Active,
			Choices: []string{"compact", "delete"},
			Doc: "`delete` applies retention, `compact` keeps the newest record of each key, and both can be " +
				"combined. Compacted topics refuse records without a key. See [retention and " +
				"compaction](../guides/retention.md)."},
		{Name: "compression.gzip.level", Type: Int, Default: "-1", BrokerName: "compression.gzip.level", Effect: Active,
			check: or("-1", between(1, 9)),
			Doc:   "Level for `compression.type=gzip`; -1 uses the default level."},
		{Name: "compression.lz4.level", Type: Int, Default: "9", BrokerName: "compression.lz4.level", Effect: Active,
			check: between(1, 17),
			Doc:   "Level for `compression.type=lz4`."},
		{Name: compressionType, Type: String, Default: "producer", BrokerName: "compression.type", Effect: Active,
			Choices: []string{"uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"},
			Doc: "Codec of the batches sent to consumers. `producer` keeps the producer's codec in the batch and " +
				"shared layouts and while it is cached, and sends other records uncompressed. `none` is an alias of " +
				"`uncompressed`."},
		{Name: "compression.zstd.level", Type: Int, Default: "3", BrokerName: "compression.zstd.level", Effect: Active,
			check: between(-131072, 22),
			Doc:   "Level for `compression.type=zstd`."},
		{Name: deleteRetentionMs, Type: Long, Default: "86400000", BrokerName: "log.cleaner.delete.retention.ms",
			Effect: Active, check: atLeast(0),
			Doc: "How long compaction keeps a tombstone, counted from the first pass that saw it, or in a tiered " +
				"topic from when it left Redis."},
		{Name: DeletionProtection, Type: Boolean, Default: "false", Product: true, Effect: Active,
			Doc: "[Refuses requests that delete](../guides/retention.md#protecting-a-topic) the topic, its records or " +
				"its table. Only setting it to `false` ends that."},
		{Name: "errors.deadletterqueue.group.enable", Type: Boolean, Default: "false", Effect: Active,
			Doc: "Whether share groups may use the topic as a dead-letter queue."},
		{Name: "file.delete.delay.ms", Type: Long, Default: "60000", BrokerName: "log.segment.delete.delay.ms",
			Effect: Stored, check: atLeast(0),
			Doc: "Delay before a removed file is deleted from disk."},
		{Name: "flush.messages", Type: Long, Default: longMax, BrokerName: "log.flush.interval.messages",
			Effect: Stored, check: atLeast(1),
			Doc: "Records between two calls of fsync. Use Redis's `appendfsync` instead."},
		{Name: "flush.ms", Type: Long, Default: longMax, BrokerName: "log.flush.interval.ms", Effect: Stored,
			check: atLeast(0),
			Doc:   "Time between two calls of fsync. Use Redis's `appendfsync` instead."},
		{Name: "follower.replication.throttled.replicas", Type: List, Effect: Stored, check: throttledReplicas,
			Doc: "Replicas whose fetching is throttled. korvet leaves replication to Redis."},
		{Name: "index.interval.bytes", Type: Int, Default: "4096", BrokerName: "log.index.interval.bytes",
			Effect: Stored, check: atLeast(0),
			Doc: "Bytes between two entries of the offset index, which korvet does not need."},
		{Name: "leader.replication.throttled.replicas", Type: List, Effect: Stored, check: throttledReplicas,
			Doc: "Replicas whose serving is throttled. korvet leaves replication to Redis."},
		{Name: localRetentionBytes, Type: Long, Default: "-2", BrokerName: "log.local.retention.bytes", Effect: Active,
			check: atLeast(-2),
			Doc: "Redis memory per partition above which copied segments are dropped. -2 uses `retention.bytes`, and " +
				"-1 means no limit. Requires `remote.storage.enable=true`."},
		{Name: localRetentionMs, Type: Long, Default: "-2", BrokerName: "log.local.retention.ms", Effect: Active,
			check: atLeast(-2),
			Doc: "How long copied segments stay in Redis, by append time. -2 uses `retention.ms`, and -1 means no " +
				"limit. Requires `remote.storage.enable=true`. If both local limits are -2, a compacted topic " +
				"keeps no copied segments."},
		{Name: "log.append.timestamp.header", Type: Boolean, Default: "false", Product: true, Effect: Active,
			Doc: "Adds the header `korvet.log.append.timestamp.ms`, the append time in decimal milliseconds, to " +
				"records fetched from any tier. The header is not stored. Their batches are always rebuilt."},
		{Name: MaterializedViewName, Type: Boolean, Default: "false", Product: true, CreationOnly: true, Effect: Active,
			Doc: "Marks the topic of a materialized view. Only the broker sets it. Clients cannot produce to the topic, add " +
				"partitions, change its cleanup, retention, columns or schemas, or delete it while the view exists. " +
				"A copy of the topic is an ordinary one."},
		{Name: maxCompactionLagMs, Type: Long, Default: longMax, BrokerName: "log.cleaner.max.compaction.lag.ms",
			Effect: Active, check: atLeast(1),
			Doc: "Longest time that a record may stay uncompacted after its append, regardless of the dirty ratio."},
		{Name: "max.decompressed.message.bytes", Type: Int, Default: "2147483639",
			BrokerName: "max.decompressed.message.bytes", Effect: Active, check: between(1, maxDecompressedBytes),
			Doc: "Largest size of a batch after decompression. It can only lower the " +
				"[broker's limit](../guides/memory.md#large-messages)."},
		{Name: "max.message.bytes", Type: Int, Default: "1048588", BrokerName: "message.max.bytes", Effect: Active,
			check: atLeast(0),
			Doc: "Largest record batch as sent, its header included. The broker's other limits " +
				"[follow it](../guides/memory.md#large-messages)."},
		{Name: "message.timestamp.after.max.ms", Type: Long, Default: "3600000",
			BrokerName: "log.message.timestamp.after.max.ms", Effect: Active, check: atLeast(0),
			Doc: "How far a record's timestamp may be ahead of the broker's clock (CreateTime only)."},
		{Name: "message.timestamp.before.max.ms", Type: Long, Default: longMax,
			BrokerName: "log.message.timestamp.before.max.ms", Effect: Active, check: atLeast(0),
			Doc: "How far a record's timestamp may be behind the broker's clock (CreateTime only)."},
		{Name: "message.timestamp.type", Type: String, Default: "CreateTime", BrokerName: "log.message.timestamp.type",
			Effect: Active, Choices: []string{"CreateTime", "LogAppendTime"},
			Doc: "Whether a record carries the producer's timestamp or the time of its append."},
		{Name: "min.cleanable.dirty.ratio", Type: Double, Default: "0.5", BrokerName: "log.cleaner.min.cleanable.ratio",
			Effect: Active, check: between(0, 1),
			Doc: "A compaction pass starts when the dirty fraction of the compactable records exceeds this value. " +
				"A tiered topic is compacted at every copy instead."},
		{Name: minCompactionLagMs, Type: Long, Default: "0", BrokerName: "log.cleaner.min.compaction.lag.ms",
			Effect: Active, check: atLeast(0),
			Doc: "Minimum time after its append before a record can be compacted."},
		{Name: "min.insync.replicas", Type: Int, Default: "1", BrokerName: "min.insync.replicas", Effect: Active,
			check: atLeast(1),
			Doc: "acks=all is refused while fewer Redis servers, the primary included, are in sync. It is capped " +
				"at the number of servers."},
		{Name: MirrorEnable, Type: Boolean, Default: "false", Product: true, Effect: Active,
			Doc: "Makes a new topic a [mirror](../guides/migrating.md), which refuses producers and takes copies of " +
				"another topic's records at their offsets. The cutover turns it off, and it cannot be turned on again."},
		{Name: MirrorOverrides, Type: List, Default: "", Product: true, Effect: Active,
			Doc: "The settings in which a mirror does not follow its source. Unless it names `retention.ms` or " +
				"`retention.bytes`, a mirror's retention is suspended, and it keeps what its source keeps."},
		{Name: MirrorSource, Type: String, Default: "", Product: true, CreationOnly: true, Effect: Active,
			Doc: "The cluster id and the topic id of a mirror's source, as `korvet migrate` sets them."},
		{Name: "preallocate", Type: Boolean, Default: "false", BrokerName: "log.preallocate", Effect: Stored,
			Doc: "Whether log files are allocated in advance."},
		{Name: remoteCopyLagBytes, Type: Long, Default: "-1", BrokerName: "log.remote.copy.lag.bytes", Effect: Active,
			check: atLeast(-1),
			Doc: "Delays a sealed segment's copy until this many bytes follow it, or `remote.copy.lag.ms` is " +
				"reached. 0 copies at once. -1 uses `local.retention.bytes`, and is ignored if that is unlimited."},
		{Name: remoteCopyLagMs, Type: Long, Default: "0", BrokerName: "log.remote.copy.lag.ms", Effect: Active,
			check: atLeast(-1),
			Doc: "Delays a sealed segment's copy until its newest record is this old, or `remote.copy.lag.bytes` is " +
				"reached. 0 copies at once. -1 uses `local.retention.ms`, and is ignored if that is unlimited."},
		{Name: remoteCopyDisable, Type: Boolean, Default: "false", Effect: Active,
			Doc: "Stops copying and keeps the remote tier readable. `local.retention.*` must then be -2 or equal the " +
				"total retention."},
		{Name: remoteDeleteOnDisable, Type: Boolean, Default: "false", Effect: Active,
			Doc: "Allows `remote.storage.enable` to be turned off, and deletes the remote data then."},
		{Name: remoteStorageEnable, Type: Boolean, Default: "false", AtCreation: true, Effect: Active,
			Doc: "Copies sealed segments to the [remote tier](../guides/tiered-storage.md), which the broker must have. A pattern's " +
				"`remote-storage-enabled` sets it at creation. An unsegmented topic gets the default segments."},
		{Name: AcceptedMisfits, Type: List, Default: "", Product: true, Effect: Active, check: checkAcceptedMisfits,
			Doc: "The [misfits](column-types.md#misfits) that queries may compute without, as in `not_json,problem:odd`. " +
				"Each entry is a reason, or a field and a reason."},
		{Name: clusterBy, Type: String, Default: "", Product: true, Effect: Active, check: checkClusterBy,
			Doc: "The column by which merges [split the table's files](../guides/table-maintenance.md#clustering)."},
		{Name: ColumnPrefixName, Type: String, Product: true, AtCreation: true, Effect: Active, check: CheckColumnPrefix,
			Doc: "A prefix for Kafka's columns, such as `_kafka_`, so that fields such as `timestamp` and `value` " +
				"[keep their names](../guides/columns.md#fields-named-like-kafkas-columns). Changing it renames the " +
				"columns of an existing table. A new typed table gets `_kafka_`. To remove a prefix, set an empty value."},
		{Name: remoteColumns, Type: List, Default: "", Product: true, Effect: Active, check: checkColumns,
			Doc: "Declares column types for fields and nested paths, as in `price:decimal(10,2),items.element.id:long`, and " +
				"turns typed columns on. The [types](column-types.md#declared-types) include numbers, text, times, " +
				"`decimal(P,S)`, `list<T>`, `map<K,V>` and `struct<name:T>`. A declared column is never " +
				"widened: a value that does not convert is null. Changing a type backfills the table."},
		{Name: HistoryValues, Type: String, Default: KeepValues, Product: true, Effect: Active,
			Choices: []string{KeepValues, DropValues},
			Doc: "`drop` [empties the column `value`](../guides/retention.md#history-without-raw-values) in rows that have " +
				"left the log, if the typed columns hold all of it. That cannot be undone."},
		{Name: keyFormat, Type: String, Default: "raw", Product: true, Effect: Active,
			Choices: []string{"raw", "schema"},
			Doc: "`schema` also [decodes keys](../guides/schemas.md#columns-from-schemas) with their registered schemas, into the " +
				"column `decoded_key`."},
		{Name: TableRetention, Type: Long, Default: likeLog, Product: true, AtCreation: true, Effect: Active, check: atLeast(-2),
			Doc: "How long rows [stay in the table](../guides/retention.md#a-table-that-outlives-the-log) after " +
				"their append: at least `retention.ms`. -2 removes them with the log, and -1 is no limit. A new table with " +
				"typed columns gets -1 unless the topic or the server has a retention."},
		{Name: targetLagMs, Type: Long, Default: "-1", Product: true, Effect: Active, check: or("-1", atLeast(1000)),
			Doc: "How long a record may take to appear in the topic's table: the open segment is sealed and copied " +
				"early enough to meet this target. With -1, only `segment.ms` and `segment.bytes` seal it. A topic " +
				"that becomes tiered and has no `segment.ms` gets 300000 (five minutes). `remote.copy.lag.ms` still " +
				"delays the copy."},
		{Name: deleteMarkers, Type: List, Default: "__op,__deleted", Product: true, Effect: Active,
			Doc: "With `debezium-flat`, the fields or headers that [mark a deletion](change-events.md#flattened-events). " +
				"The first one that a record has decides: `d` and `true` delete its key's row."},
		{Name: valueFormat, Type: String, Default: "raw", Product: true, Effect: Active, check: valueFormats,
			Choices: []string{"raw", "json", "schema", AutoFormat},
			Doc: "`raw` stores values only in the column `value`. `auto` also gives their fields " +
				"[typed columns](../concepts/tables.md#typed-columns), from JSON or a schema. `json` and `schema` mean the " +
				"same, but only `auto` gives an existing table a [prefix](../guides/columns.md#fields-named-like-kafkas-columns). " +
				"Rows that were copied earlier are backfilled. Columns that exist are filled under every format."},
		{Name: valueUnwrap, Type: String, Default: "none", Product: true, Effect: Active,
			Choices: []string{"none", "debezium", FlattenedUnwrap},
			Doc: "`debezium` fills typed columns from the row in each [change event](../guides/debezium.md), in any " +
				"encoding, and `debezium-flat` from [flattened events](change-events.md" +
				"#flattened-events). On a compacted topic, a delete event removes its key's row. " +
				"Removing the setting does not end that, but setting it to `none` does."},
		{Name: retentionBytes, Type: Long, Default: "-1", BrokerName: "log.retention.bytes", Effect: Active,
			Doc: "Partition size above which the oldest records are deleted, counting Redis memory and, for copied " +
				"records, data files. -1 means no limit."},
		{Name: retentionMs, Type: Long, Default: "604800000", BrokerName: "log.retention.ms", Effect: Active,
			check: atLeast(-1),
			Doc:   "How long records are kept, by their append time. -1 means no limit."},
		{Name: KeyMessage, Type: String, Product: true, Effect: Active, Doc: "As `schema.value.message`, for keys."},
		{Name: KeySubject, Type: String, Product: true, Effect: Active, Doc: "As `schema.value.subject`, for keys."},
		{Name: KeyVersions, Type: List, Product: true, Effect: Active, check: checkVersions,
			Doc: "As `schema.value.versions`, for keys."},
		{Name: SchemaValidationName, Type: String, Default: "none", Product: true, Effect: Active,
			Choices: []string{"none", "key", "value", "both", "registered"},
			Doc: "Which parts of a produced record must [match a schema](../guides/schemas.md#validation) of their " +
				"subject: `key`, `value`, `both`, or with `registered` those whose subject exists. The default is " +
				"`registered` if `korvet.schema-registry.validate-produce` is true."},
		{Name: ValueMessage, Type: String, Product: true, Effect: Active,
			Doc: "The Protobuf message of `schema.value.subject` that values have. By default, any message of the file " +
				"that no other contains."},
		{Name: ValueSubject, Type: String, Product: true, Effect: Active,
			Doc: "The subject that decodes Avro or Protobuf values [without a schema id](../guides/schemas.md" +
				"#records-without-a-schema-id). To end that, set it to an empty value. Removing it is refused."},
		{Name: ValueVersions, Type: List, Product: true, Effect: Active, check: checkVersions,
			Doc: "The versions of `schema.value.subject` that values without a schema id may have, such as `1,3-5,8-`. " +
				"By default, all."},
		{Name: segmentBytes, Type: Int, Default: "134217728", KafkaDefault: "1073741824",
			BrokerName: "log.segment.bytes", Effect: Active, check: or("-1", atLeast(1<<20)),
			Doc: "Redis memory at which a segment is sealed. -1 without `segment.ms` keeps a partition in one " +
				"stream, unless the topic is tiered. Compacted topics are segmented only if they are tiered."},
		{Name: "segment.index.bytes", Type: Int, Default: "10485760", BrokerName: "log.index.size.max.bytes",
			Effect: Stored, check: atLeast(4),
			Doc: "Size of the offset index, which korvet does not need."},
		{Name: "segment.jitter.ms", Type: Long, Default: "0", BrokerName: "log.roll.jitter.ms", Effect: Stored,
			check: atLeast(0),
			Doc:   "Maximum random jitter subtracted from `segment.ms`."},
		{Name: segmentMs, Type: Long, Default: "86400000", KafkaDefault: "604800000", BrokerName: "log.roll.ms",
			Effect: Active, check: atLeast(1),
			Doc: "Age of a segment's first record, by its append time, at which the segment is sealed. The default " +
				"applies only if it does not exceed `retention.ms`."},
		{Name: storageDictionary, Type: Boolean, Default: "false", Product: true, CreationOnly: true, Effect: Active,
			Doc: "Trains a [zstd dictionary](../guides/layouts.md#compressing-records-in-redis) on the topic's values. Requires " +
				"`storage.compression.type=zstd`, for which it defaults to true, and the record layout."},
		{Name: storageCompression, Type: String, Default: "none", Product: true, CreationOnly: true, Effect: Active,
			Choices: []string{"none", "gzip", "snappy", "lz4", "zstd"},
			Doc: "[Codec](../guides/layouts.md#compressing-records-in-redis) of the values in Redis. The default is a pattern's " +
				"`storage-compression-type`, or `korvet.storage.local.compression.codec`."},
		{Name: storageLayout, Type: String, Default: "record", Product: true, Effect: Active,
			Choices: []string{"record", "batch", "shared"},
			Doc: "How new records are stored: `record` as one Redis entry each, `batch` as one entry per producer " +
				"batch, `shared` in the object store with a reference in Redis. A change leaves existing entries as " +
				"they are. A compacted topic needs `record` unless it is tiered. `shared` turns " +
				"`remote.storage.enable` on and requires " +
				"copying. The default is a pattern's `storage-layout`, or `korvet.storage.layout`."},
		{Name: "unclean.leader.election.enable", Type: Boolean, Default: "false",
			BrokerName: "unclean.leader.election.enable", Effect: Stored,
			Doc: "Whether a replica that lags may become leader. korvet leaves failover to Redis."},
	}
}
