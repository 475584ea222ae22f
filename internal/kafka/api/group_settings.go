package api

import (
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/coordinator/streams"
	"github.com/korvet-io/korvet/internal/share"
)

// groupSetting is a setting of a consumer, share or streams group (KIP-848, KIP-932, KIP-1071) with Kafka's default and
// range.
type groupSetting struct {
	name     string
	typ      topicconfig.Type
	value    string
	min, max int64  // for numbers
	broker   string // the broker setting that gives the default
}

func groupSettings() []groupSetting {
	const i, s, b, l = topicconfig.Int, topicconfig.String, topicconfig.Boolean, topicconfig.List
	return []groupSetting{
		{"consumer.assignment.interval.ms", i, "1000", 0, 15000, "group.consumer.assignment.interval.ms"},
		{"consumer.heartbeat.interval.ms", i, "5000", 5000, 15000, "group.consumer.heartbeat.interval.ms"},
		{"consumer.session.timeout.ms", i, "45000", 45000, 60000, "group.consumer.session.timeout.ms"},
		{"errors.deadletterqueue.copy.record.enable", b, "false", 0, 0, ""},
		{"errors.deadletterqueue.topic.name", s, "", 0, 0, ""},
		{"share.assignment.interval.ms", i, "1000", 0, 15000, "group.share.assignment.interval.ms"},
		{"share.auto.offset.reset", s, "latest", 0, 0, ""},
		{"share.delivery.count.limit", i, "5", 2, 10, "group.share.delivery.count.limit"},
		{"share.heartbeat.interval.ms", i, "5000", 5000, 15000, "group.share.heartbeat.interval.ms"},
		{"share.isolation.level", s, "read_uncommitted", 0, 0, ""},
		{"share.partition.max.record.locks", i, "2000", 100, 4000, "group.share.partition.max.record.locks"},
		{"share.record.lock.duration.ms", i, "30000", 15000, 60000, "group.share.record.lock.duration.ms"},
		{"share.renew.acknowledge.enable", b, "true", 0, 0, ""},
		{"share.session.timeout.ms", i, "45000", 45000, 60000, "group.share.session.timeout.ms"},
		{"streams.assignment.interval.ms", i, "1000", 0, 15000, "group.streams.assignment.interval.ms"},
		{"streams.assignor.name", s, "sticky", 0, 0, "group.streams.assignors"},
		{"streams.heartbeat.interval.ms", i, "5000", 5000, 15000, "group.streams.heartbeat.interval.ms"},
		{"streams.initial.rebalance.delay.ms", i, "3000", 0, 1<<31 - 1, "group.streams.initial.rebalance.delay.ms"},
		{"streams.num.standby.replicas", i, "0", 0, 2, "group.streams.num.standby.replicas"},
		{standbyTagsSetting, l, "", 0, 0, "group.streams.rack.aware.assignment.tags"},
		{"streams.session.timeout.ms", i, "45000", 45000, 60000, "group.streams.session.timeout.ms"},
	}
}

// ignoredGroupSetting is validated and stored, so that tools which set it work.
const ignoredGroupSetting = "share.assignment.interval.ms"

// standbyTagsSetting is the only list among the settings. It may have maxStandbyTags bytes.
const (
	standbyTagsSetting = "streams.rack.aware.assignment.tags"
	maxStandbyTags     = 1024
)

func parseGroupConfig(name, value string, broker []BrokerSetting) (string, error) {
	for _, s := range groupSettings() {
		if s.name == name {
			return s.parse(strings.TrimSpace(value), broker)
		}
	}
	return "", refuse(kerr.InvalidConfig, "Unknown group config name: %s", name)
}

// parse validates a value and returns its canonical form.
func (s *groupSetting) parse(text string, broker []BrokerSetting) (string, error) {
	invalid := func(why any) (string, error) {
		return "", refuse(kerr.InvalidConfig, "Invalid value %s for configuration %s: %v", text, s.name, why)
	}
	switch {
	case s.typ == topicconfig.Int:
		n, err := strconv.ParseInt(text, 10, 32)
		if err != nil {
			return invalid("Not a number of type INT")
		}
		if low, high := s.bound("min", s.min, broker), s.bound("max", s.max, broker); n < low || n > high {
			return "", refuse(kerr.InvalidConfig, "%s must be in the range %d to %d inclusive.", s.name, low, high)
		}
		return strconv.FormatInt(n, 10), nil
	case s.typ == topicconfig.Boolean:
		if !strings.EqualFold(text, "true") && !strings.EqualFold(text, "false") {
			return invalid("Expected value to be either true or false")
		}
		return strings.ToLower(text), nil
	case s.name == "streams.assignor.name" && text != streams.Assignor:
		return invalid("the only assignor is " + streams.Assignor)
	case s.name == standbyTagsSetting && len(text) > maxStandbyTags:
		return "", refuse(kerr.InvalidConfig, "%s may have %d bytes, not %d.", s.name, maxStandbyTags, len(text))
	case s.name == standbyTagsSetting:
		return strings.Join(streams.ParseTags(text), ","), nil
	case s.name == "share.isolation.level" && text != "read_committed" && text != "read_uncommitted":
		return invalid("String must be one of: read_committed, read_uncommitted")
	case s.name == "share.auto.offset.reset" && share.Reset(text).Check() != nil:
		return invalid(share.Reset(text).Check())
	case s.name == share.DeadLetterSetting && strings.HasPrefix(text, "__"):
		return "", refuse(kerr.InvalidConfig, "%s: DLQ topic name must not start with '__'", s.name)
	case s.name == share.DeadLetterSetting && text != "" && checkTopicName(text) != nil:
		return invalid(checkTopicName(text))
	}
	return text, nil
}

// bound returns the broker's setting for the "min" or "max" of a group's setting, if it has one.
func (s *groupSetting) bound(kind string, fallback int64, broker []BrokerSetting) int64 {
	protocol, rest, _ := strings.Cut(s.name, ".")
	name := "group." + protocol + "." + kind + "." + strings.TrimPrefix(rest, "num.")
	for _, b := range broker {
		if n, err := strconv.ParseInt(b.Value, 10, 32); b.Name == name && err == nil {
			return n
		}
	}
	return fallback
}
