package config

import (
	"strconv"
	"time"
)

// HDFS holds what Hadoop's own settings do not say about a client.
type HDFS struct {
	ConfDir   string
	Keytab    string
	Principal string
	Timeout   time.Duration // for each response of a node
}

const hdfsGroup = "korvet.storage.remote.hdfs."

func hdfsSettings() []setting {
	of := func(c *Config) *HDFS { return &c.Storage.Remote.HDFS }
	return []setting{
		{name: hdfsGroup + "conf-dir", field: func(c *Config) any { return &of(c).ConfDir },
			doc: "Directory with `core-site.xml` and `hdfs-site.xml` for [HDFS](storage.md#hdfs). The default is " +
				"`HADOOP_CONF_DIR`, or else the one in `HADOOP_HOME` or `/etc/hadoop/conf`."},
		{name: hdfsGroup + "keytab-file", field: func(c *Config) any { return &of(c).Keytab },
			doc: "Keytab for a cluster with Kerberos. The default is the ticket from `kinit`."},
		{name: hdfsGroup + "principal", field: func(c *Config) any { return &of(c).Principal },
			doc: "Principal in the keytab. `_HOST` stands for this machine's host name."},
		{name: hdfsGroup + "timeout", def: "20s",
			field: func(c *Config) any { return &of(c).Timeout }, check: between(100, 3_600_000),
			doc: "How long a name node, data node or key server may be silent before another is tried."},
	}
}

func (r *Remote) validateHDFS(add problemFunc) {
	h := &r.HDFS
	add(h.Keytab != "" && h.Principal == "", hdfsGroup+"keytab-file", h.Keytab, "needs "+hdfsGroup+"principal")
	add(h.Keytab == "" && h.Principal != "", hdfsGroup+"principal", h.Principal, "needs "+hdfsGroup+"keytab-file")
}

func validPortOrNone(text string) bool {
	port, err := strconv.ParseUint(text, 10, 16)
	return text == "" || (err == nil && port > 0)
}
