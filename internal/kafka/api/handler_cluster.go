package api

// clusterHandler serves the requests with which Kafka's tools manage replicas, brokers, features and the KRaft quorum.
// Korvet manages its cluster by other means, so these requests get a response but change nothing. The exception is
// the storage format, which is a feature of its own.
type clusterHandler struct {
	cluster  Cluster
	commands Commands

	lookup  *topicLookup
	brokers *brokerRoster
}

func newClusterHandler(d *Deps, shared *collaborators) *clusterHandler {
	return &clusterHandler{
		cluster:  d.Cluster,
		commands: d.Commands,

		lookup:  shared.lookup,
		brokers: shared.brokers,
	}
}
