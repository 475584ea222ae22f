package api

import (
	"io"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// GetTelemetrySubscriptions (key 71), version 0 (KIP-714). As in Kafka without a client metrics plugin, it is served
// but not advertised, and returns an empty subscription.

const (
	telemetryInterval = 300_000 // ms
	telemetryMaxBytes = 1 << 20
)

func (h *clientHandler) getTelemetrySubscriptions(c *call, req *kmsg.GetTelemetrySubscriptionsRequest) kmsg.Response {
	resp := kmsg.NewPtrGetTelemetrySubscriptionsResponse()
	resp.ClientInstanceID = req.ClientInstanceID
	if resp.ClientInstanceID == ([16]byte{}) {
		if _, err := io.ReadFull(h.random, resp.ClientInstanceID[:]); err != nil {
			h.failures.failed(c, "get_telemetry_subscriptions", err)
			resp.ErrorCode = errorCode(err)
			return resp
		}
	}
	resp.SubscriptionID = noSubscription
	resp.AcceptedCompressionTypes = []int8{4, 3, 1, 2} // zstd, lz4, gzip, snappy: Kafka's order of preference
	resp.PushIntervalMillis = telemetryInterval
	resp.TelemetryMaxBytes = telemetryMaxBytes
	resp.DeltaTemporality = true
	return resp
}

// noSubscription is the id of the empty subscription.
const noSubscription = 0
