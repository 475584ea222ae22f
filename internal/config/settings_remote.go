package config

import (
	"math"
	"net/url"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/config/units"
)

// Remote holds the settings of the remote tier.
type Remote struct {
	Path          string // a file, s3, gs, abfs, abfss or hdfs URL; empty disables the tier
	UseDataDir    bool   // see Config.MayTierInDataDir
	InDataDir     bool   // Path was set by Config.TierInDataDir
	Overflow      string // auto, true or false; see Config.Overflows
	LogPartitions int32  // of __remote_log_metadata
	S3            S3
	HDFS          HDFS
	RowGroupSize  Bytes  // before encoding
	FileSize      Bytes  // approximate size of a data file
	BloomFilter   bool   // on keys
	ColumnPrefix  string // for new tables
	CopyMaxBytes  int64  // per second
	CopyThreads   int    // partitions copied concurrently
	FetchMaxWait  time.Duration
	IndexCache    Bytes
	ReadCache     Bytes         // for decoded records, including read-ahead
	MetadataAge   time.Duration // maximum age of the table version that reads use
	EndWait       time.Duration // how long a new leader waits for the table's end offsets
	ListTimeout   time.Duration // for ListOffsets
	Metadata      Bytes         // cache of table metadata files
	Catalog       Catalog
	JSON          JSONColumns
	Upkeep        Upkeep
	RecoveryFile  RecoveryFile
}

// JSONColumns limits the typed columns of JSON values.
type JSONColumns struct {
	Columns   int // per table
	NameBytes int // longest field name that gets a column
}

// S3 configures the client of an S3-compatible store. Empty fields use the AWS SDK's defaults.
type S3 struct {
	Region          string
	Endpoint        string
	PathStyle       bool
	AccessKeyID     string
	SecretAccessKey string
	Encryption      string // none, s3 or kms
	KMSKey          string
	Timeout         time.Duration // per request, including its body
	Attempts        int           // per request
}

func (r *Remote) validateEncryption(add problemFunc) {
	const group = "korvet.storage.remote.s3.sse."
	add(r.S3.KMSKey != "" && r.S3.Encryption != "kms", group+"key", r.S3.KMSKey, "needs "+group+"type=kms")
	add(r.S3.Encryption != "none" && r.Path != "" &&
		!strings.HasPrefix(r.Path, "s3:"), group+"type", r.S3.Encryption, "needs an s3:// korvet.storage.remote.path")
}

// remoteSettings returns the rows of the remote tier.
func remoteSettings() []setting {
	of := func(c *Config) *Remote { return &c.Storage.Remote }
	const group = "korvet.storage.remote."
	return []setting{
		{name: remotePathName, field: func(c *Config) any { return &of(c).Path }, check: remotePath,
			doc: "Location of the [remote tier](../guides/tiered-storage.md#object-stores): `file:///directory`, " +
				"`s3://bucket/prefix`, `gs://bucket/prefix`, `hdfs://nameservice/directory` or " +
				"`abfs://container@account.dfs.core.windows.net/prefix`. " +
				"It must be the same on every broker and worker. Without it, tiered storage needs the child Redis."},
		{name: group + "s3.region", field: func(c *Config) any { return &of(c).S3.Region },
			doc: "Region of the bucket. The default is the AWS SDK's region, or us-east-1."},
		{name: group + "s3.endpoint", field: func(c *Config) any { return &of(c).S3.Endpoint }, check: endpoints,
			doc: "URL of an S3-compatible server, or [several URLs](storage.md#several-endpoints) of one store, " +
				"separated by commas. The default is AWS."},
		{name: group + "s3.path-style-access", def: "false", field: func(c *Config) any { return &of(c).S3.PathStyle },
			doc: "Puts the bucket in the URL's path instead of its host. Most servers other than AWS need it."},
		{name: group + "s3.access-key-id", field: func(c *Config) any { return &of(c).S3.AccessKeyID }, secret: true,
			doc: "Access key id, which also needs the secret key. The default is the AWS SDK's credential chain."},
		{name: group + "s3.secret-access-key",
			field: func(c *Config) any { return &of(c).S3.SecretAccessKey }, secret: true,
			doc: "Secret access key."},
		{name: group + "s3.sse.type", def: "none",
			field: func(c *Config) any { return &of(c).S3.Encryption }, check: oneOf("none", "s3", "kms"),
			doc: "Server-side encryption to request for every object: kms (SSE-KMS), s3 (SSE-S3), " +
				"or none for the bucket's default."},
		{name: group + "s3.sse.key", field: func(c *Config) any { return &of(c).S3.KMSKey },
			doc: "Id, ARN or alias of the KMS key. The default is the AWS managed key."},
		{name: group + "s3.request-timeout", def: "30s",
			field: func(c *Config) any { return &of(c).S3.Timeout }, check: between(100, 3_600_000),
			doc: "Timeout of one request, including its body, before it is retried. " +
				"Uploads are sent in parts of 8 MiB, and their completion may take an hour while the server keeps responding. " +
				"It also applies to small Google Cloud and Azure requests."},
		{name: group + "s3.max-attempts", def: "5",
			field: func(c *Config) any { return &of(c).S3.Attempts }, check: between(1, 100),
			doc: "Maximum attempts after 429, 5xx, a broken connection or a truncated body. " +
				"The random backoff is at most 5 s."},
		{name: group + "iceberg.row-group-size", def: "16MB",
			field: func(c *Config) any { return &of(c).RowGroupSize }, check: between(64<<10, 1<<30),
			doc: "Size of a row group's records before encoding. Each running copy holds one in memory."},
		{name: group + "iceberg.target-file-size", def: "128MB",
			field: func(c *Config) any { return &of(c).FileSize }, check: between(64<<10, 1<<40),
			doc: "Approximate size of a data file. Adjacent segments are combined up to this size."},
		{name: group + "iceberg.key-bloom-filter", def: "false",
			field: func(c *Config) any { return &of(c).BloomFilter },
			doc:   "Writes a Bloom filter of the keys into each data file, so that a lookup by key can skip files."},
		{name: "korvet.storage.remote.iceberg.column-prefix",
			field: func(c *Config) any { return &of(c).ColumnPrefix },
			check: func(v any) string { return topicconfig.CheckColumnPrefix(v.(string)) },
			doc: "Default `remote.storage.iceberg.column.prefix` for topics that get a table from now on. Existing " +
				"tables keep their names."},
		{name: group + "iceberg.json.max-columns", def: "256",
			field: func(c *Config) any { return &of(c).JSON.Columns }, check: between(0, 2000),
			doc: "Maximum top-level fields with typed columns per table, in any format. A typed table keeps " +
				"further fields in `_kafka_misfits`."},
		{name: group + "iceberg.json.max-name-bytes", def: "128",
			field: func(c *Config) any { return &of(c).JSON.NameBytes }, check: between(1, 1024),
			doc: "Maximum length of a typed column's field name. Fields with longer names are only in `value`."},
		{name: group + "read-cache-bytes", def: "96MB",
			field: func(c *Config) any { return &of(c).ReadCache }, check: atLeast(0),
			doc: "Memory for decoded remote records, shared by all consumers."},
		{name: group + "metadata-max-age", def: "30s",
			field: func(c *Config) any { return &of(c).MetadataAge }, check: between(0, 86_400_000),
			doc: "Greatest age of the cached table metadata that reads use; 0 refreshes on every read. Consumers " +
				"may get deleted rows from the table for this long, " +
				"unless the delete went through this broker's catalog."},
		{name: group + "failover-max-wait", def: "2s",
			field: func(c *Config) any { return &of(c).EndWait }, check: between(0, 60_000),
			doc: "How long a broker waits for the store after a start or a Redis failover, if it knows that Redis has " +
				"lost nothing. Otherwise it keeps trying, and this limits each attempt (2 s at least). " +
				"See [recovery](recovery.md#when-redis-loses-the-end-of-a-log)."},
		{name: group + "iceberg.metadata-cache-bytes", def: "32MB",
			field: func(c *Config) any { return &of(c).Metadata }, check: atLeast(0),
			doc: "Total file size of cached table metadata, which takes several times as much memory. " +
				"Tables that do not fit cost store requests at every tick and query."},
	}
}

// remoteKafkaSettings returns the rows that correspond to settings of Kafka's remote log manager.
func remoteKafkaSettings() []setting {
	of := func(c *Config) *Remote { return &c.Storage.Remote }
	return []setting{
		{name: "korvet.broker.remote-log-manager-copy-max-bytes-per-second",
			kafka: "remote.log.manager.copy.max.bytes.per.second", dynamic: true, def: "9223372036854775807",
			field: func(c *Config) any { return &of(c).CopyMaxBytes }, check: atLeast(1),
			doc: "Maximum bytes per second that copying and merging write together. The default is no limit."},
		{name: "korvet.broker.remote-log-metadata-topic-num-partitions", def: "50",
			field: func(c *Config) any { return &of(c).LogPartitions }, check: between(1, 10_000),
			doc: "Partition count with which [`__remote_log_metadata`](remote-log-metadata.md) is created."},
		{name: "korvet.broker.remote-log-manager-copier-thread-pool-size",
			kafka: "remote.log.manager.copier.thread.pool.size", dynamic: true, pool: true, def: "10",
			field: func(c *Config) any { return &of(c).CopyThreads }, check: between(1, 1000),
			doc: "Maximum partitions copied concurrently. As in Kafka, " +
				"a dynamic change can at most halve or double it."},
		{name: "korvet.broker.remote-fetch-max-wait-ms", kafka: "remote.fetch.max.wait.ms", dynamic: true, def: "500ms",
			field: func(c *Config) any { return &of(c).FetchMaxWait }, check: between(1, math.MaxInt32),
			doc: "How long a Fetch waits for the remote tier before it returns the records it has."},
		{name: "korvet.broker.remote-list-offsets-request-timeout-ms", kafka: "remote.list.offsets.request.timeout.ms",
			dynamic: true, def: "30s",
			field: func(c *Config) any { return &of(c).ListTimeout }, check: between(1, math.MaxInt32),
			doc: "How long ListOffsets waits for the remote tier before it returns REQUEST_TIMED_OUT."},
		{name: "korvet.broker.remote-log-index-file-cache-total-size-bytes",
			kafka: "remote.log.index.file.cache.total.size.bytes", dynamic: true, def: "64MB",
			field: func(c *Config) any { return &of(c).IndexCache }, check: atLeast(1),
			doc: "Memory for the footers and page indexes of data files."},
	}
}

// remotePath checks the syntax of the location. Access to it is checked when the tier is opened.
func remotePath(v any) string {
	text := v.(string)
	if text == "" {
		return ""
	}
	const form = "must be file:///directory, s3://bucket/prefix, " +
		"gs://bucket/prefix, hdfs://nameservice/directory or abfs://container@account.dfs.core.windows.net/prefix"
	u, err := url.Parse(text)
	switch {
	case err != nil:
		return form
	case u.Scheme == "abfs" || u.Scheme == "abfss":
		if _, secret := u.User.Password(); secret || u.User.Username() == "" || !strings.Contains(u.Host, ".") ||
			u.RawQuery != "" || u.Fragment != "" {
			return "must name a container and an account: abfs://container@account.dfs.core.windows.net/prefix"
		}
	case u.RawQuery != "" || u.Fragment != "" || u.User != nil || strings.ContainsAny(text, "%\\*?#"):
		return form + ", without %, ?, #, *, @ and \\"
	case u.Scheme == "file" && (u.Host != "" || !strings.HasPrefix(u.Path, "/")):
		return "must name an absolute directory: file:///directory"
	case u.Scheme == "file" && strings.Trim(u.Path, "/") == "":
		return "must not be the root directory"
	case (u.Scheme == "s3" || u.Scheme == "gs") && u.Host == "":
		return "must name a bucket: " + u.Scheme + "://bucket/prefix"
	case u.Scheme == "s3" && u.Port() != "":
		return "must name a bucket: the server belongs in korvet.storage.remote.s3.endpoint"
	case u.Scheme == "hdfs" && (u.Hostname() == "" || strings.ContainsAny(u.Host, ",;") || strings.Trim(u.Path, "/") == ""):
		return "must name a name service or one name node, and a directory: hdfs://nameservice/directory or hdfs://host:8020/directory"
	case u.Scheme == "hdfs" && !validPortOrNone(u.Port()):
		return "must have a port from 1 to 65535"
	case u.Scheme == "hdfs" && strings.Contains(u.Path, ":"):
		return "must not have a colon in the directory, which HDFS forbids"
	case u.Scheme != "file" && u.Scheme != "s3" && u.Scheme != "gs" && u.Scheme != "hdfs":
		return form
	}
	prefix := strings.Trim(u.Path, "/")
	for _, part := range strings.Split(prefix, "/") {
		doubleSlash := part == "" && prefix != ""
		if part == "." || part == ".." || doubleSlash {
			return "must not contain //, or . or .. as a directory"
		}
	}
	return ""
}

func endpoint(v any) string {
	text := v.(string)
	if text == "" {
		return ""
	}
	if u, err := url.Parse(text); err != nil || !isHTTP(u) || u.User != nil || strings.Contains(u.Host, ",") || units.Trim(text) != text {
		return "must be http://host[:port] or https://host[:port]"
	}
	return ""
}

func endpoints(v any) string {
	items := units.SplitList(v.(string))
	if len(items) < 2 {
		return endpoint(v)
	}

	for _, item := range items {
		if problem := endpoint(item); problem != "" {
			return problem
		}
	}
	return ""
}
