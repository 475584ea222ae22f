package api

// logHandler serves the requests that inspect a partition's log or delete its oldest records.
type logHandler struct {
	logs    Logs
	topics  Topics
	cluster Cluster

	lookup   *topicLookup
	brokers  *brokerRoster
	failures *failureReporter
}

func newLogHandler(d *Deps, shared *collaborators) *logHandler {
	return &logHandler{
		logs:    d.Logs,
		topics:  d.Topics,
		cluster: d.Cluster,

		lookup:   shared.lookup,
		brokers:  shared.brokers,
		failures: shared.failures,
	}
}
