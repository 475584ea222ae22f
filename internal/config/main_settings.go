package config

// MainSetting is a setting that most installations need.
type MainSetting struct {
	Name    string
	Meaning string // a short phrase, which may have code in backticks
	// Example is a value, or a placeholder for one. It is set only for the few that the help of korvet server lists.
	Example string
}

// MainGroup is a title for related main settings. The checklist in docs/guides/production.md links to the titles.
type MainGroup struct {
	Title    string
	Settings []MainSetting
}

// MainSettings returns the settings with which their reference begins.
func MainSettings() []MainGroup {
	return []MainGroup{
		{"Addresses", []MainSetting{
			{"korvet.broker.id", "A number that is unique among the brokers of a cluster", "0"},
			{"korvet.broker.advertised-host", "The name by which clients on other machines reach this broker", "H"},
			{"korvet.broker.port", "The port for Kafka clients", "9092"},
			{"korvet.http.port", "The port for the console, metrics, the schema registry and query engines", "8080"},
			{"korvet.postgres.port", "The port for psql and dashboards, such as 5433, or -1 for none", ""},
		}},
		{"Where the data is", []MainSetting{
			{"korvet.peers", "The machines of a replicated cluster, on which korvet runs Redis itself", "A,B,C"},
			{"korvet.peer-secret-file", "A file with the secret that those machines share", "FILE"},
			{"korvet.redis.data-dir", "The directory for the data of a Redis that korvet runs", "DIR"},
			{"korvet.redis.uri", "The address of your own Redis, in place of the three settings above", "URI"},
			{"korvet.storage.remote.path", "The bucket or directory for tables, such as `s3://bucket/korvet`", "URI"},
			{"korvet.storage.remote.s3.endpoint", "The URL of an S3 server other than Amazon's", ""},
			{"korvet.storage.remote.s3.region", "The region of the bucket", ""},
			{"korvet.storage.remote.recovery-file.encryption-key",
				"32 or more random characters, without which the recovery file has no users. It does not encrypt backups.", ""},
		}},
		{"Capacity", []MainSetting{
			{"korvet.memory-budget", "The memory that the broker may use, not counting Redis", "1GB"},
			{"korvet.redis.child-maxmemory", "The memory limit of a Redis that korvet runs, or 0 for a part of the machine's memory", ""},
			{"korvet.storage.layout", "How Redis holds records: `batch` for throughput, or `record` if Redis clients read them", ""},
			{"korvet.broker.auto-create-topics-enable", "Whether a client can create a topic just by using it", ""},
		}},
		{"Access", []MainSetting{
			{"korvet.broker.tls", "Whether the Kafka port is encrypted", ""},
			{"korvet.http.tls", "Whether the HTTP port is encrypted", ""},
			{"korvet.broker.cert-file", "The certificate for both ports", ""},
			{"korvet.broker.key-file", "That certificate's private key", ""},
			{"korvet.broker.sasl.enabled", "Whether both ports require a login", ""},
			{"korvet.broker.acl.enabled", "Whether users may do only what their ACLs allow", ""},
			{"korvet.broker.super-users", "The users who need no ACLs, such as `User:admin`", ""},
			{AllowAnonymousSetting, "Whether other machines may use a broker that has no logins", ""},
		}},
	}
}
