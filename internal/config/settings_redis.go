package config

import (
	"regexp"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/units"
)

// The groups of settings that name a Redis.
const (
	MetadataRedisGroup = "korvet.redis."
	MessagesRedisGroup = "korvet.storage.local.redis."
)

// RedisSentinel says how to find the primary through Redis Sentinel.
type RedisSentinel struct {
	Master             string // empty: Sentinel is not used
	Nodes              string
	Username, Password string
}

// RedisFiles names the files that credentials were read from. A name is empty if the value was given directly.
type RedisFiles struct{ URI, Password, SentinelPassword string }

// RedisTLS secures the connections to Redis and its Sentinels.
type RedisTLS struct {
	Enabled                        bool // also implied by a rediss:// URI
	TrustCertFile                  string
	CertFile, KeyFile, KeyPassword string
	ServerName                     string
}

// redisTopologySettings returns one Redis's rows for Cluster, Sentinel, durability and TLS, without their prefix.
func redisTopologySettings(of func(*Config) *Redis) []setting {
	return []setting{
		{name: "cluster", def: "false", field: func(c *Config) any { return &of(c).Cluster },
			doc: "Uses [Redis Cluster](../guides/own-redis.md#redis-cluster). `uri` may then list several nodes, separated by commas."},
		{name: "sentinel.master", field: func(c *Config) any { return &of(c).Sentinel.Master },
			doc: "Name under which Sentinel monitors the primary. `uri` then supplies only credentials, " +
				"database and TLS."},
		{name: "sentinel.nodes", field: func(c *Config) any { return &of(c).Sentinel.Nodes },
			doc: "All Sentinels as `host[:port]`, separated by commas. The default port is 26379."},
		{name: "sentinel.username", field: func(c *Config) any { return &of(c).Sentinel.Username },
			doc: "User on the Sentinels."},
		{name: "sentinel.password", field: func(c *Config) any { return &of(c).Sentinel.Password }, secret: true,
			file: func(c *Config) *string { return &of(c).Files.SentinelPassword },
			doc:  "Password on the Sentinels."},
		{name: "min-replicas", def: "-1",
			field: func(c *Config) any { return &of(c).MinReplicas }, check: between(-1, 100),
			doc: "Fewest [replicas](redis-servers.md#replicas) that must have any acknowledged write. " +
				"-1 means those that make a majority with the primary."},
		{name: "wait-aof", def: "false", field: func(c *Config) any { return &of(c).WaitAOF },
			doc: "Acknowledges `acks=all`, commits and other changes only when they are [on " +
				"disk](redis-servers.md#waiting-for-the-disk). It is on by default for a single broker's child Redis. " +
				"Any other Redis needs version 7.2."},
		{name: "tls", def: "false", field: func(c *Config) any { return &of(c).TLS.Enabled },
			doc: "Connects to Redis and its Sentinels with TLS, as a `rediss://` URI does."},
		{name: "trust-cert-file", field: func(c *Config) any { return &of(c).TLS.TrustCertFile },
			doc: "PEM file of the authorities that Redis's certificate is verified against, in place of the system's."},
		{name: "cert-file", field: func(c *Config) any { return &of(c).TLS.CertFile },
			doc: "PEM file of the client certificate. It is read again for each connection."},
		{name: "key-file", field: func(c *Config) any { return &of(c).TLS.KeyFile },
			doc: "PEM file of the client certificate's key."},
		{name: "key-password", field: func(c *Config) any { return &of(c).TLS.KeyPassword }, secret: true,
			doc: "Password of that key, if it is encrypted."},
		{name: "tls-server-name", field: func(c *Config) any { return &of(c).TLS.ServerName },
			check: serverName, canonical: location.Host,
			doc: "Name that every server's certificate must have. The default is the host that is dialed."},
	}
}

// hasLogin reports whether settings are given that only the user's own Redis can need.
func (r Redis) hasLogin() bool { return r.Username != "" || r.Password != "" || r.TLS.Enabled }

// deriveChildSyncs turns the wait for the disk on for a single broker's child Redis, unless the user has turned it off.
func (c *Config) deriveChildSyncs(chosen map[string]entry, values *Values) {
	const name = MetadataRedisGroup + "wait-aof"
	_, given := chosen[name]
	c.Redis.ChildSyncs = c.Redis.WaitAOF || !given

	if !given && !c.Redis.Configured && !c.Redis.Peers.Enabled() {
		values.put(Value{Name: name, Text: "true", Origin: "from the child Redis"})
	}
}

// serverName also allows the name of a wildcard certificate.
func serverName(v any) string {
	if v == "" {
		return ""
	}
	return bareHost(strings.TrimPrefix(v.(string), "*."))
}

// nextRedisURI finds the commas between URIs. Others may belong to a password.
var nextRedisURI = regexp.MustCompile(`\s*(,\s*)redis[\w+]*://`)

// URIs splits the uri setting into its entries.
func (r Redis) URIs() (uris []string) {
	if r.URI == "" {
		return nil
	}
	from := 0
	for _, at := range nextRedisURI.FindAllStringSubmatchIndex(r.URI, -1) {
		uris, from = append(uris, r.URI[from:at[0]]), at[3]
	}
	return append(uris, r.URI[from:])
}

func redisURIs(v any) string {
	for _, uri := range (Redis{URI: v.(string)}).URIs() {
		if _, last, _ := strings.Cut(uri[strings.LastIndex(uri, "@")+1:], ","); last != "" &&
			!strings.HasPrefix(uri, "redis+unix") {
			return "must give each node its own scheme: redis://host:port,redis://host:port"
		}
		if problem := redisURI(uri); problem != "" {
			return problem
		}
	}
	return ""
}

// Addresses lists the distinct Sentinels as host:port.
func (s RedisSentinel) Addresses() (addresses []string) {
	for _, node := range units.SplitList(s.Nodes) {
		node = location.WithPort(strings.TrimPrefix(node, "redis://"), "26379")
		if !slices.Contains(addresses, node) {
			addresses = append(addresses, node)
		}
	}
	return addresses
}

func (s RedisSentinel) valid() bool {
	for _, address := range s.Addresses() {
		if !isHostPort(address) {
			return false
		}
	}
	return true
}

// mayInherit reports whether a setting of the messages' Redis may default to that of the metadata's Redis. Connection
// settings do not if the two are different servers. In particular, credentials never go to a server with its own uri.
func (s *setting) mayInherit(chosen map[string]entry) bool {
	own := func(name string) bool {
		_, ok := chosen[MessagesRedisGroup+name]
		return ok
	}
	ownURI := own("uri") && chosen[MessagesRedisGroup+"uri"].text != chosen[MetadataRedisGroup+"uri"].text
	ownHost := own("host") || own("port")
	ownMaster := own("sentinel.master")
	sameAddress := !ownURI && !ownHost
	switch strings.TrimPrefix(s.name, MessagesRedisGroup) {
	case "uri":
		return !ownHost
	case "host", "port", "username", "password", "tls", "trust-cert-file", "cert-file", "key-file", "key-password",
		"tls-server-name":
		return !ownURI
	case "cluster", "sentinel.master":
		return sameAddress && !ownMaster
	case "sentinel.nodes", "sentinel.username", "sentinel.password":
		return sameAddress || ownMaster
	}
	return true
}

// validateRedis checks the settings of each Redis against each other.
func (c *Config) validateRedis(add func(wrong bool, name string, value any, message string)) {
	c.Redis.validate(MetadataRedisGroup, add)
	if c.Messages.Configured {
		c.Messages.validate(MessagesRedisGroup, add)
	}
}

func (r Redis) validate(group string, add func(wrong bool, name string, value any, message string)) {
	s, t := &r.Sentinel, &r.TLS
	uris := r.URIs()
	sentinel := s.Master != ""
	add(sentinel && len(s.Addresses()) == 0, group+"sentinel.nodes", "", "must be set with "+group+"sentinel.master")
	add(!s.valid(), group+"sentinel.nodes", mask,
		"must be host:port,host:port; credentials and TLS have their own settings")
	add(!sentinel && s.Nodes != "", group+"sentinel.master", "", "must be set with "+group+"sentinel.nodes")
	add(sentinel && r.Cluster, group+"cluster", true,
		"must not be set with "+group+"sentinel.master: a Redis Cluster fails over without Sentinel")
	add(len(uris) > 1 && !r.Cluster, group+"cluster", false,
		"must be true if "+group+"uri lists several nodes; Sentinels belong in "+group+"sentinel.nodes")
	add((t.CertFile == "") != (t.KeyFile == ""), group+"cert-file", t.CertFile,
		"must be set together with "+group+"key-file")
	encrypted := t.Enabled || strings.HasPrefix(strings.ToLower(r.URI), "rediss:")
	add(!encrypted && t.TrustCertFile+t.CertFile+t.ServerName != "", group+"tls", false,
		"must be true, or the uri rediss://, if certificates are set")
	for _, uri := range uris {
		u, valid := parseURI(uri)
		first, _ := parseURI(uris[0])
		if !valid || first == nil {
			continue
		}
		socket := u.Scheme == "redis+unix"
		add(socket && (r.Cluster || sentinel), group+"uri", mask, "must not name a socket with Cluster or Sentinel")
		namesDatabase := !socket && strings.Trim(u.Path, "/0") != ""
		add(r.Cluster && namesDatabase, group+"uri", mask, "must not name a database with "+group+"cluster")
		otherUser := u.User != nil && u.User.String() != first.User.String()
		add(u.Scheme != first.Scheme || otherUser, group+"uri", mask,
			"must not differ in scheme or credentials from its first entry, which applies to all nodes")
	}
}
