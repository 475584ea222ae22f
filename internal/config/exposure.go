package config

import (
	"fmt"
	"net"
)

const (
	// AllowAnonymousSetting lets other machines use the ports that require no login.
	AllowAnonymousSetting = "korvet.allow-anonymous"
	// AllowedHostsSetting has further names of the HTTP port.
	AllowedHostsSetting = httpGroup + "allowed-hosts"

	// LoopbackHost is the default address of a port. It stands for both 127.0.0.1 and ::1.
	LoopbackHost = "localhost"
	wildcardHost = "0.0.0.0"
)

func allowAnonymousRow() setting {
	return setting{name: AllowAnonymousSetting, def: "false", field: func(c *Config) any { return &c.AllowAnonymous },
		doc: "Lets other machines use the ports that [require no login](processes.md#who-can-connect). " +
			"Whoever reaches such a port can read and delete everything."}
}

// Authenticates reports whether the listener identifies its clients.
func (l Listener) Authenticates() bool { return l.SASL.Enabled || l.TLS.ClientAuthRequired }

// bindDefaultHosts opens those ports to the network whose host is not set, if the other settings ask for that.
// CheckExposure then refuses a port that would be open to strangers.
func (c *Config) bindDefaultHosts(inContainer bool, values *Values) {
	open := func(name string, host *string, reason string) {
		if v, listed := values.lookup(name); reason == "" || listed && v.Origin != originDefault {
			return
		}
		*host = wildcardHost
		values.put(Value{Name: name, Text: wildcardHost, Origin: "from " + reason})
	}

	// An additional listener inherits a host that is set, so it must be decided before the default listener.
	if v, _ := values.lookup(brokerGroup + "host"); v.Origin == originDefault {
		for i := range c.Broker.ExtraListeners {
			l := &c.Broker.ExtraListeners[i]
			open(l.Group+"host", &l.Host, c.whyOpen(*l, inContainer))
		}
	}
	open(brokerGroup+"host", &c.Broker.Host, c.whyOpen(c.Broker.Listeners()[0], inContainer))

	open(httpGroup+"host", &c.HTTP.Host, c.whyHTTPIsOpen())
	open("korvet.postgres.host", &c.Postgres.Host, c.whyHTTPIsOpen())
}

// whyOpen returns what shows that a listener is meant for other machines, or "".
func (c *Config) whyOpen(l Listener, inContainer bool) string {
	switch {
	case l.Authenticates():
		return "the listener's logins"
	case c.AllowAnonymous:
		return AllowAnonymousSetting
	case !IsLoopback(l.AdvertisedHost):
		return "the advertised host " + l.AdvertisedHost
	case inContainer:
		return "the image, whose loopback no client could reach"
	}
	return ""
}

func (c *Config) whyHTTPIsOpen() string {
	switch {
	case c.AuthenticatesHTTP():
		return "the port's logins"
	case c.AllowAnonymous:
		return AllowAnonymousSetting
	}
	return ""
}

// CheckExposure fails if a server or worker with these settings would let other machines in without a login. Load does
// not check this, because commands read the same settings and open no port.
func (c *Config) CheckExposure() error {
	if c.AllowAnonymous {
		return nil
	}

	for _, l := range c.Broker.Listeners() {
		if c.Broker.Enabled && !l.Authenticates() && !IsLoopback(l.Host) {
			return exposed("Kafka", l.Host, l.Port)
		}
	}
	switch {
	case c.AuthenticatesHTTP():
		return nil
	case !IsLoopback(c.HTTP.Host):
		return exposed("HTTP", c.HTTP.Host, c.HTTP.Port)
	case c.ServesPostgres() && !IsLoopback(c.Postgres.Host):
		return exposed("PostgreSQL", c.Postgres.Host, c.Postgres.Port)
	}
	return nil
}

func exposed(protocol, host string, port int) error {
	address := net.JoinHostPort(host, fmt.Sprint(port))
	return fmt.Errorf("the %s port would let other machines in at %s without a login: if everyone who reaches it may read "+
		"and delete everything, set %s=true (%s=true); 'korvet docs guides/security' shows how to add logins instead",
		protocol, address, AllowAnonymousSetting, envName(AllowAnonymousSetting))
}
