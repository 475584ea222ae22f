package api

// groupHandler serves the membership and administration of consumer groups. It also serves FindCoordinator, for
// transactions as well as groups.
type groupHandler struct {
	cluster    Cluster
	groups     Groups
	groupAdmin GroupAdmin
	txns       Transactions

	lookup   *topicLookup
	failures *failureReporter

	maxMemberMetadataBytes int
}

func newGroupHandler(d *Deps, s *Settings, shared *collaborators) *groupHandler {
	return &groupHandler{
		cluster:    d.Cluster,
		groups:     d.Groups,
		groupAdmin: d.GroupAdmin,
		txns:       d.Txns,

		lookup:   shared.lookup,
		failures: shared.failures,

		maxMemberMetadataBytes: s.MaxMemberMetadataBytes,
	}
}
