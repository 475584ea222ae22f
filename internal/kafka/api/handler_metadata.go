package api

import "github.com/korvet-io/korvet/internal/config/topicconfig"

// metadataHandler tells clients which brokers and topics exist, and which broker leads each partition.
type metadataHandler struct {
	topics  Topics
	cluster Cluster
	epochs  LeaderEpochs
	schema  *topicconfig.Schema

	lookup    *topicLookup
	editor    *topicEditor
	brokers   *brokerRoster
	redirects *redirector

	autoCreateTopics bool
}

func newMetadataHandler(d *Deps, s *Settings, shared *collaborators) *metadataHandler {
	return &metadataHandler{
		topics:  d.Topics,
		cluster: d.Cluster,
		epochs:  d.Epochs,
		schema:  d.Schema,

		lookup:    shared.lookup,
		editor:    shared.editor,
		brokers:   shared.brokers,
		redirects: shared.redirects,

		autoCreateTopics: s.AutoCreate,
	}
}
