package api

import "time"

// offsetHandler commits, reads and deletes the offsets of consumer groups, also within a transaction.
type offsetHandler struct {
	topics  Topics
	offsets GroupOffsets
	txns    Transactions
	now     func() time.Time

	lookup   *topicLookup
	commits  *commitTracker
	failures *failureReporter

	offsetMetadataMax int
}

func newOffsetHandler(d *Deps, s *Settings, shared *collaborators) *offsetHandler {
	return &offsetHandler{
		topics:  d.Topics,
		offsets: d.Offsets,
		txns:    d.Txns,
		now:     d.Now,

		lookup:   shared.lookup,
		commits:  newCommitTracker(d.Now),
		failures: shared.failures,

		offsetMetadataMax: s.OffsetMetadataMax,
	}
}
