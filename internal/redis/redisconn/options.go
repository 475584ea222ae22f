package redisconn

import (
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
	Network  string // tcp or unix
	Address  string
	Username string
	Password string
	DB       int
	TLS      *tls.Config // nil: plain

	DialTimeout time.Duration // for one attempt to connect, authenticate and identify the server
}

// ParseURI reads redis://[user:password@]host[:port][/db], rediss:// for TLS and redis+unix:///path[?db=n].
func ParseURI(uri string) (Options, error) {
	u, err := url.Parse(uri)
	if err != nil {
		// The error may quote parts of the password.
		return Options{}, errors.New("parse redis uri: invalid syntax; percent-encode special characters in the password")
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
		o.Network, o.Address, db = "unix", u.Path, u.Query().Get("db")
		if u.Path == "" {
			return Options{}, fmt.Errorf("parse redis uri: no path of a socket")
		}
	default:
		return Options{}, fmt.Errorf("parse redis uri: scheme %q is none of redis, rediss, redis+unix", u.Scheme)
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
		if o.DB, err = strconv.Atoi(db); err != nil || o.DB < 0 {
			return Options{}, errors.New("parse redis uri: the database is not a number")
		}
	}
	return o, nil
}
