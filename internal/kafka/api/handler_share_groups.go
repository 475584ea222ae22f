package api

// shareGroupHandler serves the membership and administration of share groups.
type shareGroupHandler struct {
	groupAdmin GroupAdmin
	shares     ShareGroups

	lookup   *topicLookup
	failures *failureReporter

	maxMemberMetadataBytes int
}

func newShareGroupHandler(d *Deps, s *Settings, shared *collaborators) *shareGroupHandler {
	return &shareGroupHandler{
		groupAdmin: d.GroupAdmin,
		shares:     d.Shares,

		lookup:   shared.lookup,
		failures: shared.failures,

		maxMemberMetadataBytes: s.MaxMemberMetadataBytes,
	}
}
