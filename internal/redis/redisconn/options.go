package redisconn

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Options says how to reach a Redis.
type Options struct {
	Network string // tcp or unix
	Address string
	// DialChild, if set, connects and logs in to the child Redis that listens at Address.
	DialChild func(context.Context) (net.Conn, error)
	// Dial, if set, connects to the primary of korvet's peers. Address then only names them in messages.
	Dial     func(context.Context) (net.Conn, error)
	Username string
	Password string
	Rotating *RotatingCredentials // if set, it replaces Username and Password
	DB       int
	TLS      *tls.Config // nil: plain; without a ServerName, each server's own host is verified

	Cluster  bool
	Seeds    []string // addresses of some Cluster nodes; Address is the first
	Sentinel Sentinel // if it names a master, Address is not used

	WaitAOF    bool // confirm writes with WAITAOF in place of WAIT
	Disk       Disk // if set, writes are confirmed only once it has synced them
	Durability Durability
	Managed    Managed // nil unless korvet runs this Redis

	DialTimeout time.Duration // for one attempt to connect, authenticate and identify the server

	Guard *Guard // checks that each server holds the installation's data; may be nil

	topology   *Topology // that routes keys to the Endpoint; set with Sentinel and Cluster
	onReplaced func()    // called when an Endpoint's identity changes
	dropSilent bool      // close and refuse connections while the server does not respond
}

// Sentinel says how to find a primary through Redis Sentinel.
type Sentinel struct {
	Master             string
	Nodes              []string // distinct addresses
	Username, Password string
	Rotating           *RotatingCredentials // if set, it replaces Username and Password
}

// discovered reports whether the primaries are named by Sentinel, Cluster or korvet's peers.
func (o *Options) discovered() bool { return o.Cluster || o.Sentinel.Master != "" || o.Dial != nil }

// String names the Redis in messages, without credentials.
func (o Options) String() string {
	switch {
	case o.Cluster:
		return strings.Join(o.Seeds, ",")
	case o.Sentinel.Master != "":
		return strings.Join(o.Sentinel.Nodes, ",") + "/" + o.Sentinel.Master
	}
	return o.Address
}

// ParseURI reads redis://[user:password@]host[:port][/db], rediss:// for TLS and redis+unix:///path[?db=n].
func ParseURI(uri string) (Options, error) {
	u, err := url.Parse(uri)
	if err != nil {
		// The error may quote parts of the password.
		return Options{}, errors.New("parse redis uri: invalid syntax; " +
			"percent-encode special characters in the password")
	}
	o := Options{Network: "tcp"}
	if u.User != nil {
		o.Username = u.User.Username()
		o.Password, _ = u.User.Password()
	}
	db := strings.TrimPrefix(u.Path, "/")
	switch u.Scheme {
	case "redis":
	case "rediss":
		o.TLS = &tls.Config{ServerName: u.Hostname(), MinVersion: tls.VersionTLS12}
	case "redis+unix", "unix":
		o.Network, o.Address = "unix", u.Path
		db = u.Query().Get("db")
		if u.Path == "" {
			return Options{}, fmt.Errorf("parse redis uri: the socket path is missing")
		}
	default:
		return Options{}, fmt.Errorf("parse redis uri: scheme %q must be redis, rediss or redis+unix", u.Scheme)
	}
	if o.Network == "tcp" {
		port := u.Port()
		if port == "" {
			port = "6379"
		}
		if u.Hostname() == "" {
			return Options{}, fmt.Errorf("parse redis uri: no host")
		}
		o.Address = net.JoinHostPort(u.Hostname(), port)
	}
	if db != "" {
		o.DB, err = strconv.Atoi(db)
		if err != nil || o.DB < 0 {
			return Options{}, errors.New("parse redis uri: the database is not a number")
		}
	}
	return o, nil
}
