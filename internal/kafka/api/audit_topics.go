package api

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/kafka/reportwire"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// This file has the audit entries of topics, their records and tables, and of settings and features.

func createdTopics(c *call, req *kmsg.CreateTopicsRequest, resp *kmsg.CreateTopicsResponse) {
	if req.ValidateOnly {
		return
	}

	settings := map[string][]settingChange{}
	for _, t := range req.Topics {
		for _, s := range t.Configs {
			settings[t.Topic] = append(settings[t.Topic], settingChange{name: s.Name, value: s.Value})
		}
	}

	for _, t := range resp.Topics {
		e := c.change("create", "topic", t.Topic)
		if t.NumPartitions > 0 {
			e = e.With("partitions", fmt.Sprint(t.NumPartitions))
		}
		c.record(withSettings(e, settings[t.Topic], t.ErrorCode), t.ErrorCode)
	}
}

// auditImplicitCreation records a topic that is created because a request needs it.
func (c *call) auditImplicitCreation(plan *topicPlan, err error) {
	auditCreation(c.audit, c.origin(), plan, err)
}

// auditCreation leaves out a topic that someone else has just created, which is no failure for the one who needed it.
func auditCreation(log *audit.Log, origin audit.Entry, plan *topicPlan, err error) {
	if code := errorCode(err); code != kerr.TopicAlreadyExists.Code {
		e := origin.Changed("create", "topic", plan.name).With("partitions", fmt.Sprint(plan.partitions))
		recordOutcome(log, e.WithAll(plan.configs), code)
	}
}

func deletedTopics(c *call, _ *kmsg.DeleteTopicsRequest, resp *kmsg.DeleteTopicsResponse) {
	for _, t := range resp.Topics {
		e := c.change("delete", "topic", pointer.OrZero(t.Topic))
		if id := uuid.UUID(t.TopicID); id != uuid.Nil {
			e = e.With("topic_id", id.String())
		}
		c.record(e, t.ErrorCode)
	}
}

func addedPartitions(c *call, req *kmsg.CreatePartitionsRequest, resp *kmsg.CreatePartitionsResponse) {
	if req.ValidateOnly {
		return
	}

	counts := map[string]int32{}
	for _, t := range req.Topics {
		counts[t.Topic] = t.Count
	}
	for _, t := range resp.Topics {
		c.record(c.change("add-partitions", "topic", t.Topic).With("partitions", fmt.Sprint(counts[t.Topic])), t.ErrorCode)
	}
}

// deletedRecords names the new log start of each partition, or -1 after a failure.
func deletedRecords(c *call, _ *kmsg.DeleteRecordsRequest, resp *kmsg.DeleteRecordsResponse) {
	for _, t := range resp.Topics {
		outcomes := partitionOutcomes{}
		for _, p := range t.Partitions {
			outcomes.addOffset(p.Partition, p.LowWatermark, p.ErrorCode)
		}
		c.recordPartitions(c.change("delete-records", "topic", t.Topic), "offsets", outcomes)
	}
}

func writtenMarkers(c *call, req *kmsg.WriteTxnMarkersRequest, resp *kmsg.WriteTxnMarkersResponse) {
	for i, marker := range resp.Markers {
		action := "abort-transaction"
		if req.Markers[i].Committed {
			action = "commit-transaction"
		}

		for _, t := range marker.Topics {
			outcomes := partitionOutcomes{}
			for _, p := range t.Partitions {
				outcomes.add(p.Partition, p.ErrorCode)
			}
			e := c.change(action, "topic", t.Topic).With("producer_id", fmt.Sprint(marker.ProducerID))
			c.recordPartitions(e, "partitions", outcomes)
		}
	}
}

func replacedConfigs(c *call, req *kmsg.AlterConfigsRequest, resp *kmsg.AlterConfigsResponse) {
	if req.ValidateOnly {
		return
	}

	for i, r := range resp.Resources {
		var settings []settingChange
		for _, s := range req.Resources[i].Configs {
			settings = append(settings, settingChange{name: s.Name, value: s.Value})
		}
		e := c.change("replace-settings", configObjectType(r.ResourceType), r.ResourceName)
		c.record(withSettings(e, settings, r.ErrorCode), r.ErrorCode)
	}
}

func editedConfigs(c *call, req *kmsg.IncrementalAlterConfigsRequest, resp *kmsg.IncrementalAlterConfigsResponse) {
	if req.ValidateOnly {
		return
	}
	if topic, cancel, isRewrite := reportwire.RequestedRewrite(req); isRewrite && !c.isRelayed() {
		action := "rewrite"
		if cancel {
			action = "cancel-rewrite"
		}
		c.record(c.change(action, "table", topic), resp.Resources[0].ErrorCode)
		return
	}

	for i, r := range resp.Resources {
		var settings []settingChange
		for _, s := range req.Resources[i].Configs {
			settings = append(settings, settingChange{s.Name, s.Op, s.Value})
		}
		e := c.change("alter-settings", configObjectType(r.ResourceType), r.ResourceName)
		c.record(withSettings(e, settings, r.ErrorCode), r.ErrorCode)
	}
}

func updatedFeatures(c *call, req *kmsg.UpdateFeaturesRequest, resp *kmsg.UpdateFeaturesResponse) {
	if req.ValidateOnly {
		return
	}

	for i, update := range req.FeatureUpdates {
		code := resp.ErrorCode
		if i < len(resp.Results) {
			code = resp.Results[i].ErrorCode
		}
		c.record(c.change("upgrade", "feature", update.Feature).With("to", fmt.Sprint(update.MaxVersionLevel)), code)
	}
}

func configObjectType(kind kmsg.ConfigResourceType) string {
	switch kind {
	case kmsg.ConfigResourceTypeGroupConfig:
		return "group"
	case kmsg.ConfigResourceTypeBrokerLogger:
		return "loggers"
	}
	return strings.ToLower(kind.String())
}

// withSettings adds the values only after a success. A refused setting may be one that korvet does not know, and so it
// cannot tell whether the value is a secret.
func withSettings(e audit.Entry, settings []settingChange, code int16) audit.Entry {
	values := make(map[string]string, len(settings))
	for _, s := range settings {
		switch s.op {
		case kmsg.IncrementalAlterConfigOpDelete:
			values[s.name] = "(default)"
		case kmsg.IncrementalAlterConfigOpAppend:
			values[s.name] = "(append) " + pointer.OrZero(s.value)
		case kmsg.IncrementalAlterConfigOpSubtract:
			values[s.name] = "(subtract) " + pointer.OrZero(s.value)
		default:
			values[s.name] = pointer.OrZero(s.value)
		}
	}

	if code != 0 {
		return e.With("settings", strings.Join(slices.Sorted(maps.Keys(values)), ","))
	}
	return e.WithAll(values)
}
