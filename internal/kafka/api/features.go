package api

import "github.com/twmb/franz-go/pkg/kmsg"

// feature is a cluster-wide feature (KIP-584) with its supported range and its finalized level.
type feature struct {
	name            string
	min, max, level int16
}

// features lists the supported Kafka features: group.version 1 is the consumer protocol (KIP-848), share.version
// 2 is share groups with dead-letter topics (KIP-1191), streams.version 1 is streams groups (KIP-1071), and
// transaction.version 2 bumps the epoch for every transaction (KIP-890).
func features() []feature {
	return []feature{
		{name: "group.version", min: 0, max: 1, level: 1}, {name: "share.version", min: 0, max: 2, level: 2},
		{name: "streams.version", min: 0, max: 1, level: 1}, {name: "transaction.version", min: 0, max: 2, level: 2},
	}
}

// featuresEpoch is the version of the list of features. It does not change while brokers run.
const featuresEpoch = 0

// addFeatures adds the features to a response. Clients before ApiVersions v4 cannot handle a minimum of 0 (KIP-1022).
func addFeatures(resp *kmsg.ApiVersionsResponse, version int16) {
	resp.FinalizedFeaturesEpoch = featuresEpoch
	for _, f := range features() {
		if f.min > 0 || version >= 4 {
			resp.SupportedFeatures = append(resp.SupportedFeatures, kmsg.ApiVersionsResponseSupportedFeature{
				Name: f.name, MinVersion: f.min, MaxVersion: f.max,
			})
		}
		resp.FinalizedFeatures = append(resp.FinalizedFeatures, kmsg.ApiVersionsResponseFinalizedFeature{
			Name: f.name, MinVersionLevel: f.level, MaxVersionLevel: f.level,
		})
	}
}
