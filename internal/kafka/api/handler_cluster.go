package api

// clusterHandler serves the requests with which Kafka's tools manage replicas, brokers, features and the KRaft quorum.
// Korvet manages its cluster by other means, so these requests get a response but change nothing.
type clusterHandler struct {
	cluster Cluster

	lookup  *topicLookup
	brokers *brokerRoster
}

func newClusterHandler(d *Deps, shared *collaborators) *clusterHandler {
	return &clusterHandler{
		cluster: d.Cluster,

		lookup:  shared.lookup,
		brokers: shared.brokers,
	}
}
