package api

import "github.com/korvet-io/korvet/internal/security/acl"

// streamsHandler serves the groups of Kafka Streams applications (KIP-1071).
type streamsHandler struct {
	groups     Groups
	groupAdmin GroupAdmin
	tier       Tier

	editor   *topicEditor
	failures *failureReporter

	maxMemberMetadataBytes int
}

func newStreamsHandler(d *Deps, s *Settings, shared *collaborators) *streamsHandler {
	return &streamsHandler{
		groups:     d.Groups,
		groupAdmin: d.GroupAdmin,
		tier:       d.Tier,

		editor:   shared.editor,
		failures: shared.failures,

		maxMemberMetadataBytes: s.MaxMemberMetadataBytes,
	}
}

func streamsRoutes(h *handlers, d *requestDecoder) []route {
	return []route{
		{key: 88, min: 0, max: 1, name: "StreamsGroupHeartbeat", serve: async(d, h.streams.streamsGroupHeartbeat),
			needs: needs{group: acl.Read, topic: acl.Describe}},
		{key: 89, min: 0, max: 1, name: "StreamsGroupDescribe", serve: inline(d, h.streams.streamsGroupDescribe),
			needs: needs{group: acl.Describe, topic: acl.Describe}},
	}
}
