package setup

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/units"
)

// Settings that korvet init has flags for.
const (
	DataDirSetting   = "korvet.redis.data-dir"
	StoreSetting     = "korvet.storage.remote.path"
	EndpointSetting  = "korvet.storage.remote.s3.endpoint"
	PathStyleSetting = "korvet.storage.remote.s3.path-style-access"
	RegionSetting    = "korvet.storage.remote.s3.region"
	KeyIDSetting     = "korvet.storage.remote.s3.access-key-id"
	SecretKeySetting = "korvet.storage.remote.s3.secret-access-key"
)

// AdminUser is the first user of a secured installation.
const AdminUser = config.AdminUser

const (
	defaultDataDir = "data"
	peerPort       = "9093"
)

// machine is what differs between the settings files of an installation.
type machine struct {
	id                int
	host              string
	certFile, keyFile string
}

// settingsOf returns a machine's settings file. given are the user's settings.
func (o *Options) settingsOf(m machine, given []Setting) *document {
	d := &document{heading: "Written by 'korvet init " + string(o.Kind) + "'. 'korvet config' checks this file, and lists every setting."}
	d.add("Paths begin at this file's folder.", "relative-to-file", "true")
	o.addAddresses(d, m)
	o.addStorage(d, given)
	if o.Kind.Secured() {
		addSecurity(d, m)
	}

	d.override("Your own settings.", given)
	if endpoints := d.find(EndpointSetting); endpoints != nil {
		endpoints.Value = ownEndpointFirst(endpoints.Value, m.host)
	}
	d.topics = o.topicDefaults()
	return d
}

func (o *Options) addAddresses(d *document, m machine) {
	switch o.Kind {
	case Laptop:
		d.add("Only this machine can connect, so nobody needs a login.",
			"broker.host", "127.0.0.1", "broker.advertised-host", "localhost", "http.host", "127.0.0.1")
	case Server:
		d.add("The name by which clients reach this broker. Its certificate must have that name.",
			"broker.advertised-host", m.host)
		if others := o.Hosts[1:]; len(others) > 0 {
			d.add("The HTTP port's other names.", "http.allowed-hosts", strings.Join(others, ","))
		}
	case Cluster:
		var peers []string
		for _, host := range o.Hosts {
			peers = append(peers, net.JoinHostPort(host, peerPort))
		}
		d.add("This is "+m.host+". The id is its position in the list, and clients reach it by that name.",
			"broker.id", strconv.Itoa(m.id), "peers", strings.Join(peers, ","), "peer-secret-file", peerSecretFile)
	}

	d.add("The ports for Kafka clients, for the console and the schema registry, and for PostgreSQL clients.",
		"broker.port", "9092", "http.port", "8080", "postgres.port", "5433")
}

func (o *Options) addStorage(d *document, given []Setting) {
	dataDir := defaultDataDir
	if o.Service {
		dataDir = serviceDataDir
	}
	if o.Kind == Cluster {
		d.add("Each machine runs a Redis, which keeps recent records in this folder.", "redis.data-dir", dataDir)
	} else {
		d.add("korvet runs its own Redis, which keeps recent records in this folder.",
			"redis.child", "true", "redis.data-dir", dataDir)
	}

	var store []string
	for _, s := range given {
		if s.Name == StoreSetting || strings.HasPrefix(s.Name, "korvet.storage.remote.s3.") {
			store = append(store, strings.TrimPrefix(s.Name, settingPrefix), s.Value)
		}
	}
	if o.Service && !o.HasStore() {
		store = append(store, "storage.remote.path", serviceTables)
	}
	d.add("The store for tables and for the recovery file.", store...)

	if o.Kind.Secured() {
		d.add("One Redis entry for each batch is fastest. Choose 'record' if Redis clients read the records.",
			"storage.layout", "batch")
	}
	if o.Kind == Cluster {
		d.add("Compress the batches that producers have not compressed, so that less is replicated.",
			"storage.local.compression.codec", "lz4")
	}
}

func addSecurity(d *document, m machine) {
	d.add("TLS on all three ports. A changed certificate applies without a restart.",
		"broker.tls", "true", "http.tls", "true", "broker.cert-file", m.certFile, "broker.key-file", m.keyFile)
	d.add("Every client logs in, and may do only what its ACLs allow. The first start creates the administrator.",
		"broker.sasl.enabled", "true", "broker.sasl.initial-users-file", initialUsersFile,
		"broker.acl.enabled", "true", "broker.super-users", units.UserPrefix+AdminUser)
	d.add("This key lets 'korvet recover' bring back the users after a loss of Redis. Keep a copy elsewhere.",
		"storage.remote.recovery-file.encryption-key-file", recoveryKeyFile)
	d.add("A misspelt name does not become a topic.", "broker.auto-create-topics-enable", "false")
}

// HasStore reports whether the user has named a store.
func (o *Options) HasStore() bool {
	return slices.ContainsFunc(o.Settings, func(s Setting) bool { return s.Name == StoreSetting && s.Value != "" })
}

// HasTables reports whether topics get tables. A single machine can keep them on its own disk.
func (o *Options) HasTables() bool { return o.Kind != Cluster || o.HasStore() }

// KeepsRowsByDefault reports whether tables keep their rows because no retention was chosen.
func (o *Options) KeepsRowsByDefault() bool {
	return o.HasTables() && o.Rows == 0 && o.Records == DefaultRetention
}

// KeepsRowsLonger reports whether tables outlive their logs.
func (o *Options) KeepsRowsLonger() bool {
	return o.HasTables() && o.Rows != 0 && o.Rows.exceeds(o.Records)
}

// topicDefaults returns the last paragraph of a settings file.
func (o *Options) topicDefaults() string {
	var text strings.Builder
	text.WriteString("  # Defaults of all topics. Put patterns for some of them above this one.\n")
	text.WriteString("  topics:\n    - name: \"*\"\n")

	// A pattern's retention would hide a default that is set later with kafka-configs.
	unset := ""
	if o.Records == DefaultRetention && o.Rows != o.Records {
		unset = "#"
	}
	text.WriteString("      # How long consumers can read a record; -1 is forever.\n")
	fmt.Fprintf(&text, "      %sretention-time: %s\n", unset, o.Records.Setting())
	if !o.HasTables() {
		return text.String()
	}

	text.WriteString("      # Each new topic gets a table, with a column for each field of its records.\n")
	text.WriteString("      remote-storage-enabled: true\n      remote-value-format: auto\n")
	switch {
	case o.KeepsRowsLonger():
		text.WriteString("      # How long rows stay in the tables of new topics; -1 is forever.\n")
		fmt.Fprintf(&text, "      table-retention-time: %s\n", o.Rows.Setting())
	case o.KeepsRowsByDefault():
		text.WriteString("      # A new table keeps its rows forever, unless retention-time or its topic sets a retention.\n")
		text.WriteString("      # For the tables of new topics to have a retention of their own, set:\n")
		text.WriteString("      #table-retention-time: 365d\n")
	case o.Records != Forever:
		text.WriteString("      # Rows leave a table with their records. For the tables of new topics to keep them longer, set:\n")
		text.WriteString("      #table-retention-time: -1\n")
	}
	return text.String()
}

// ownEndpointFirst lets a machine that runs a part of the store prefer that part.
func ownEndpointFirst(list, host string) string {
	endpoints := units.SplitList(list)
	own := slices.IndexFunc(endpoints, func(url string) bool { return strings.EqualFold(location.HostOf(url), host) })
	if own <= 0 {
		return list
	}
	return strings.Join(slices.Concat(endpoints[own:], endpoints[:own]), ",")
}
