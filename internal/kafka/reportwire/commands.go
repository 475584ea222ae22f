package reportwire

import (
	"encoding/json"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The names of the reports that came with 0.8.0.
const (
	// DoctorPrefix is that of korvet doctor, which is a Job. A doctor.Options follows, in JSON.
	DoctorPrefix = prefix + "doctor."
	// VerifyPrefix is that of korvet tables verify, which is a Job. The name of a topic or table follows.
	VerifyPrefix = prefix + "verify."
	// RewritePrefix is that of the progress of korvet tables rewrite. The name of a topic or table follows.
	RewritePrefix = prefix + "rewrite."
	// Upgrade is korvet upgrade --dry-run.
	Upgrade = prefix + "upgrade"

	// memoryPrefix is that of korvet topics stats. See MemoryName.
	memoryPrefix = prefix + "memory."
)

// MemoryName names the report on the Redis memory that a topic's sample takes. entries is a list of topicstats.Entry,
// in JSON.
func MemoryName(topic string, entries []byte) string {
	return memoryPrefix + topic + " " + string(entries)
}

// CutMemoryName is the reverse of MemoryName.
func CutMemoryName(name string) (topic, entries string, ok bool) {
	rest, ok := strings.CutPrefix(name, memoryPrefix)
	topic, entries, _ = strings.Cut(rest, " ")
	return topic, entries, ok
}

// Job is the state of a report that the broker makes in the background. The first request starts it, and the client
// repeats that request on the same connection until there is a result. The job ends when the connection does, or when
// another job is requested on it.
type Job struct {
	Progress json.RawMessage `json:"progress,omitempty"`
	Result   json.RawMessage `json:"result,omitempty"`
}

// JobWait is how long a request waits for a Job's result.
const JobWait = time.Second

// FormatFeature is the feature of UpdateFeatures whose level is the storage format. It must be the request's only one.
const FormatFeature = "korvet.storage.format"

// UpgradeRequest returns the request that raises the storage format.
func UpgradeRequest(format int, timeout time.Duration) *kmsg.UpdateFeaturesRequest {
	update := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	update.Feature = FormatFeature
	update.MaxVersionLevel = int16(format)
	update.UpgradeType = 1 // an upgrade

	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.TimeoutMillis = int32(min(timeout, Timeout).Milliseconds())
	req.FeatureUpdates = append(req.FeatureUpdates, update)
	return req
}

// rewriteSetting is not stored with a topic. Setting it begins a rewrite of the topic's table, and deleting it cancels
// one. The response has no field for a result, so its message holds that of RewritePrefix's report.
const rewriteSetting = "korvet.command.rewrite"

// RewriteRequest returns the request that begins or cancels the rewrite of a topic's table.
func RewriteRequest(topic string, cancel bool) *kmsg.IncrementalAlterConfigsRequest {
	setting := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: rewriteSetting, Value: new("true")}
	if cancel {
		setting.Op = kmsg.IncrementalAlterConfigOpDelete
	}

	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{setting},
	}}
	return req
}

// RequestedRewrite is the reverse of RewriteRequest.
func RequestedRewrite(req *kmsg.IncrementalAlterConfigsRequest) (topic string, cancel, ok bool) {
	if req.ValidateOnly || len(req.Resources) != 1 {
		return "", false, false
	}

	r := &req.Resources[0]
	if r.ResourceType != kmsg.ConfigResourceTypeTopic || len(r.Configs) != 1 || r.Configs[0].Name != rewriteSetting {
		return "", false, false
	}

	op := r.Configs[0].Op
	cancel = op == kmsg.IncrementalAlterConfigOpDelete
	return r.ResourceName, cancel, cancel || op == kmsg.IncrementalAlterConfigOpSet
}
