package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// settings are a topic's settings on one side.
type settings struct {
	values map[string]string // including defaults
	own    []string          // the names of its overrides
	err    error
}

func (s settings) origin() string { return s.values[topicconfig.MirrorSource] }

func (s settings) compacted() bool { return strings.Contains(s.values[cleanupPolicy], "compact") }

// readSettings reads the named settings of topics, or all of them.
func (cs clusters) readSettings(
	ctx context.Context, s side, topics []string, only ...string,
) (map[string]settings, error) {
	return readSettings(ctx, cs[s].Client, s, topics, only)
}

func readSettings(ctx context.Context, via kmsg.Requestor, s side, topics, only []string) (map[string]settings, error) {
	all := map[string]settings{}
	for chunk := range slices.Chunk(topics, topicsPerRequest) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range chunk {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: only,
			})
			all[name] = settings{err: fmt.Errorf("the %s did not describe the settings of topic %s", s, name)}
		}
		resp, err := req.RequestWith(ctx, via)
		if err != nil {
			return nil, fmt.Errorf("describe topic settings at the %s: %w", s, err)
		}
		for _, r := range resp.Resources {
			one := settings{values: map[string]string{}}
			if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
				one.err = kafkaadmin.TopicError("describe the settings of the "+s.String()+"'s", r.ResourceName, err, "")
			}
			for _, c := range r.Configs {
				if c.Value != nil {
					one.values[c.Name] = *c.Value
				}
				if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
					one.own = append(one.own, c.Name)
				}
			}
			all[r.ResourceName] = one
		}
	}
	return all, nil
}

// localSettings are the prefixes of the settings that describe how a cluster stores a topic, which mean something else
// in Redis, or would change the copied records.
var localSettings = []string{
	"follower.replication.", "leader.replication.", "local.retention.", "log.append.timestamp.header", "mirror.",
	"remote.", "segment.", "storage.",
}

// differences returns the values that the target must get to behave like the source, whose own settings stay its own.
// left lists the source's own settings that cannot be copied. Those that are overridden are in neither result.
func differences(from, to settings, overrides []string) (changes map[string]string, left []string) {
	changes = map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(from.values)) {
		value := from.values[name]
		own := slices.Contains(from.own, name)
		have, known := to.values[name]
		local := slices.ContainsFunc(localSettings, func(p string) bool { return strings.HasPrefix(name, p) })
		ownOnlyAtSource := own && !slices.Contains(to.own, name)
		switch {
		case slices.Contains(overrides, name):
		case name == topicconfig.DeletionProtection && have == "true": // Only a person lifts it.
		case local || !known:
			if own {
				left = append(left, name+"="+value)
			}
		case value != have || ownOnlyAtSource:
			changes[name] = value
		}
	}
	return changes, left
}

// alter sets some of a target's settings.
func (cs clusters) alter(ctx context.Context, topic string, values map[string]string) error {
	return alter(ctx, cs[target].Admin.AlterTopicConfigs, topic, values)
}

// alterRequest changes settings, or validates the change.
type alterRequest func(context.Context, []kadm.AlterConfig, ...string) (kadm.AlterConfigsResponses, error)

func alter(ctx context.Context, request alterRequest, topic string, values map[string]string) error {
	var changes []kadm.AlterConfig
	for name, value := range values {
		changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: &value})
	}
	altered, err := request(ctx, changes, topic)
	if err != nil {
		return fmt.Errorf("change the settings of topic %s: %w", topic, err)
	}
	one, err := altered.On(topic, nil)
	if err = cmp.Or(err, one.Err); err != nil {
		return kafkaadmin.TopicError("change the settings of", topic, err, one.ErrMessage)
	}
	return nil
}

// settingsFollower copies changed settings.
type settingsFollower struct {
	clusters clusters
	notices  *notices
	// applied holds each topic's last change. One that the target stores in another spelling is not repeated.
	applied map[string]map[string]string
}

func (f *settingsFollower) follow(ctx context.Context, mirrors []topic) error {
	var list []string
	for i := range mirrors {
		list = append(list, mirrors[i].name)
	}
	from, err := f.clusters.readSettings(ctx, source, list)
	if err != nil {
		return err
	}
	to, err := f.clusters.readSettings(ctx, target, list)
	if err != nil {
		return err
	}
	var problems []error
	for _, name := range list {
		err := cmp.Or(from[name].err, to[name].err)
		overrides := topicconfig.SplitList(to[name].values[topicconfig.MirrorOverrides])
		if notes := inheritedLimits(name, from[name], overrides); len(notes) > 0 {
			f.notices.add("limits "+name, "%s", strings.Join(notes, "; "))
		}

		changes, _ := differences(from[name], to[name], overrides)
		isNew := len(changes) > 0 && !maps.Equal(changes, f.applied[name])
		if err == nil && isNew && topicconfig.Mirror(to[name].values) {
			err = f.clusters.alter(ctx, name, changes)
		}
		if err == nil {
			f.applied[name] = changes
		}
		problems = append(problems, err)
	}
	return errors.Join(problems...)
}
