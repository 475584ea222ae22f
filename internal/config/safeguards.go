package config

// OpenSettings returns the settings that let a stranger use the ports of a process, or read their traffic, each with
// its value. A listener on loopback needs no TLS.
func (c *Config) OpenSettings() (open []string) {
	note := func(isOpen bool, setting string) {
		if isOpen {
			open = append(open, setting)
		}
	}

	for _, l := range c.Broker.Listeners() {
		note(!l.TLS.Enabled && !IsLoopback(l.Host), l.Group+"tls=false")
		note(!l.Authenticates(), l.Group+"sasl.enabled=false")
	}
	postgresIsPublic := c.ServesPostgres() && !IsLoopback(c.Postgres.Host)
	note(!c.HTTP.TLS.Enabled && (!IsLoopback(c.HTTP.Host) || postgresIsPublic), httpGroup+"tls=false")
	note(!c.ACL.Enabled, brokerGroup+"acl.enabled=false")
	note(c.ACL.Enabled && c.ACL.AllowIfNoACL, brokerGroup+"allow-everyone-if-no-acl-found=true")
	return open
}
