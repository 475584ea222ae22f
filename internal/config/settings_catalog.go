package config

import "time"

// Catalog holds the settings of the Iceberg REST catalog on the HTTP port, and of an external catalog.
type Catalog struct {
	Type            string        // the catalog that holds the tables: korvet, rest, sql, glue or hive
	URI             string        // of an external catalog
	Properties      string        // for an external catalog, as comma-separated name=value
	Timeout         time.Duration // per request to an external catalog
	DeleteFiles     bool          // delete expired and orphan files of tables in an external catalog
	Enabled         bool
	Token           string // shared bearer token; empty means none is required
	ReadOnly        bool
	ServeFiles      string // auto, always, true or false
	MaxRequestBytes Bytes
	CompareBytes    Bytes // memory for comparing a commit's rows
	CommitTimeout   time.Duration
	LiveMaxBytes    Bytes // of the uncopied records that a live table shows
	Vended          Vended
}

// Vended holds the object store settings that the catalog sends to engines.
type Vended struct {
	Enabled         bool
	Endpoint        string // if empty, the broker's endpoint
	AccessKeyID     string // if empty, engines use their own keys
	SecretAccessKey string
}

func catalogSettings() []setting {
	of := func(c *Config) *Catalog { return &c.Storage.Remote.Catalog }
	const group = "korvet.storage.remote.catalog."
	return []setting{
		{name: group + "type", def: "korvet",
			field: func(c *Config) any { return &of(c).Type }, check: oneOf("korvet", "rest", "sql", "glue", "hive"),
			doc: "`korvet` keeps table metadata in the store. `rest`, `sql`, `glue` and `hive` select an [external " +
				"catalog](engines.md#external-catalogs). " +
				"It must be the same on every broker and worker, and must not change while tables exist."},
		{name: group + "uri", field: func(c *Config) any { return &of(c).URI }, secret: true,
			doc: "Address of the external catalog: `http://host:8181` (rest), `sqlite:///file`, " +
				"`postgres://user:password@host/database` or `mysql://user:password@tcp(host:3306)/database` (sql), " +
				"`thrift://host:9083` (hive)."},
		{name: group + "properties", field: func(c *Config) any { return &of(c).Properties }, secret: true,
			doc: "Properties of the external catalog, as `name=value,name=value`: `warehouse`, `token`, " +
				"`credential`, `scope` (rest), `glue.region` (glue)."},
		{name: group + "request-timeout", def: "1m",
			field: func(c *Config) any { return &of(c).Timeout }, check: between(100, 3_600_000),
			doc: "Timeout of one request to an external catalog. The next copy or fetch retries it."},
		{name: group + "delete-files", def: "true", field: func(c *Config) any { return &of(c).DeleteFiles },
			doc: "Deletes expired and orphan files of tables in an [external " +
				"catalog](engines.md#external-catalogs). Turn it off if catalog branches or " +
				"another catalog may reference them. `gc.enabled=false` does the same for one table."},
		{name: group + "enabled", def: "true", field: func(c *Config) any { return &of(c).Enabled },
			doc: "Serves an Iceberg REST catalog at `/iceberg` on the HTTP port. " +
				"It requires a remote tier. See [query engines](../guides/engines.md)."},
		{name: group + "token", field: func(c *Config) any { return &of(c).Token }, secret: true,
			doc: "Shared bearer token of the REST catalog. Without it or " +
				"[authentication](authentication.md#the-http-port), " +
				"anyone who can reach the HTTP port may use the catalog."},
		{name: group + "serve-files", def: "auto",
			field: func(c *Config) any { return &of(c).ServeFiles }, check: oneOf("auto", "always", "true", "false"),
			doc: "Serves the tables' files to [engines without access to the store](../guides/engines.md#from-another-machine). " +
				"`always` is your consent where a [bucket needs it](tables.md#served-files), and `false` serves no engine."},
		{name: group + "read-only", def: "false", field: func(c *Config) any { return &of(c).ReadOnly },
			doc: "Refuses all engine commits through this broker."},
		{name: group + "max-request-bytes", def: "4MB",
			field: func(c *Config) any { return &of(c).MaxRequestBytes }, check: between(64<<10, 1<<30),
			doc: "Maximum size of a catalog request. A commit takes a few KB, " +
				"plus about 100 bytes per expired snapshot."},
		{name: group + "compare-bytes", def: "64MB",
			field: func(c *Config) any { return &of(c).CompareBytes }, check: between(1<<20, 64<<30),
			doc: "Approximate memory for comparing the rows that an engine's commit adds and removes. " +
				"A commit is refused if it has more than one overlapping file per 256 KB of this."},
		{name: group + "commit-timeout", def: "10m",
			field: func(c *Config) any { return &of(c).CommitTimeout }, check: atLeast(1000),
			doc: "Time allowed for comparing a commit's rows before it gets 409. A retry resumes the comparison."},
		{name: group + "live-max-bytes", def: "256MB",
			field: func(c *Config) any { return &of(c).LiveMaxBytes }, check: between(1<<20, 64<<30),
			doc: "Uncopied records, uncompressed, above which a [live table](../concepts/tables.md#live-tables) waits " +
				"for a copy. It requests one at a quarter of this."},
		{name: group + "vended.enabled", def: "false", field: func(c *Config) any { return &of(c).Vended.Enabled },
			doc: "Sends engines the S3 endpoint, region, path style and any vended keys with each table."},
		{name: group + "vended.endpoint", field: func(c *Config) any { return &of(c).Vended.Endpoint }, check: endpoint,
			doc: "S3 endpoint for engines. The default is a working one of `korvet.storage.remote.s3.endpoint`."},
		{name: group + "vended.access-key-id",
			field: func(c *Config) any { return &of(c).Vended.AccessKeyID }, secret: true,
			doc: "Access key id given to engines, with its secret key. Use a read-only key, not the broker's."},
		{name: group + "vended.secret-access-key",
			field: func(c *Config) any { return &of(c).Vended.SecretAccessKey }, secret: true,
			doc: "Secret access key given to engines."},
	}
}
