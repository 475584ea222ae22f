package metadata

// Safeguards is what only a broker itself knows of the checklist for production. Its heartbeats carry it, so that
// korvet doctor can judge every broker from one place. A lost one returns with the next heartbeat.
type Safeguards struct {
	// Off lists the settings for TLS, logins and ACLs that leave the broker open.
	Off []string `json:"off,omitempty"`
	// SuperUsers tells a command that writes to Redis, and may lack the brokers' settings, which users it must keep.
	SuperUsers []string `json:"super_users,omitempty"`
	// Scraped is set if its metrics were read recently.
	Scraped bool `json:"scraped,omitempty"`
	// UnsafeTopic recently got records without acks=all or without idempotence.
	UnsafeTopic string `json:"unsafe_topic,omitempty"`
}
