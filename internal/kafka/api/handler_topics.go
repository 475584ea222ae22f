package api

import "github.com/korvet-io/korvet/internal/config/topicconfig"

// topicHandler creates and deletes topics, and adds partitions to them.
type topicHandler struct {
	tier    Tier
	topics  Topics
	cluster Cluster
	schema  *topicconfig.Schema

	editor  *topicEditor
	batches *batchChecker
	brokers *brokerRoster

	maxPartitions int32
}

func newTopicHandler(d *Deps, s *Settings, shared *collaborators) *topicHandler {
	return &topicHandler{
		tier:    d.Tier,
		topics:  d.Topics,
		cluster: d.Cluster,
		schema:  d.Schema,

		editor:  shared.editor,
		batches: shared.batches,
		brokers: shared.brokers,

		maxPartitions: s.MaxPartitions,
	}
}
