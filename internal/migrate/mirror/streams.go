package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/groups"
	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
)

// A streams group moves as its commits, its settings and its internal topics. The first member at the target brings the
// topology.

// addStreamsGroup notes what would keep a Kafka Streams application from continuing at the target.
func (p *Plan) addStreamsGroup(ctx context.Context, m *Move, group string) {
	name := kafkaadmin.Name(group)
	if groups.LacksStreams(ctx, m.o.To.Client) {
		p.Notef("group %s keeps its commits, but needs group.protocol=classic at the target", name)
	} else {
		add(&p.Copies, "the settings of streams group %s", name)
	}

	described, err := groups.Describe(ctx, m.o.From.Client, []string{group})
	if err != nil {
		p.Notef("cannot check that all topics of streams group %s move: %v", name, err)
		return
	}
	app := described[0].Streams
	if app == nil { // it has just changed its type
		return
	}

	moves := func(topic string) bool { return m.topics[topic] != nil }
	if left := slices.DeleteFunc(slices.Concat(app.SourceTopics, app.InternalTopics), moves); len(left) > 0 {
		p.Notef("streams group %s also uses the topics %s: without them, it would lose state or records at the target",
			name, strings.Join(left, ", "))
	}
}

type groupSetting struct{ group, name string }

// streamsFollower copies the settings of streams groups, such as their number of standbys. A value that was set at the
// target stays.
type streamsFollower struct {
	clusters clusters
	notices  *notices
	copied   map[groupSetting]string // the values that the target is known to have from the source
}

func (f *streamsFollower) follow(ctx context.Context, topics []topic) error {
	if len(topics) == 0 {
		return nil
	}
	moved, err := f.clusters.readGroups(ctx, topics)
	if err != nil {
		return err
	}

	var problems []error
	for _, g := range moved {
		if g.streams {
			problems = append(problems, f.copySettings(ctx, g.Name))
		}
	}
	return errors.Join(problems...)
}

func (f *streamsFollower) copySettings(ctx context.Context, group string) error {
	from, err := f.clusters.readGroupSettings(ctx, source, group)
	if err != nil || len(from) == 0 {
		return f.unlessRefused(group, "the settings", err)
	}
	to, err := f.clusters.readGroupSettings(ctx, target, group)
	if err != nil {
		return f.unlessRefused(group, "the settings", err)
	}

	for _, name := range slices.Sorted(maps.Keys(from)) {
		key := groupSetting{group, name}
		current, isSet := to[name]
		switch {
		case isSet && current == from[name]:
			f.copied[key] = current
		case isSet && current != f.copied[key]:
			f.notices.add(name+" of "+group, "group %s keeps %s=%q at the target, and has %q at the source",
				kafkaadmin.Name(group), name, current, from[name])
		default:
			err := f.clusters.setGroupSetting(ctx, key, from[name])
			if err == nil {
				f.copied[key] = from[name]
			}
			if err := f.unlessRefused(group, name, err); err != nil {
				return err
			}
		}
	}
	return nil
}

// unlessRefused returns an error that a retry can end. A refusal only gets a notice, because the group runs without its
// settings.
func (f *streamsFollower) unlessRefused(group, what string, err error) error {
	if code, ok := errors.AsType[*kerr.Error](err); !ok || code.Retriable {
		return err
	}
	f.notices.add(what+" of "+group, "left out %s of group %s: %v", what, kafkaadmin.Name(group), err)
	return nil
}

// readGroupSettings returns the settings that a group overrides.
func (cs clusters) readGroupSettings(ctx context.Context, s side, group string) (map[string]string, error) {
	req := kmsg.DescribeConfigsRequest{
		Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}},
	}
	resp, err := req.RequestWith(ctx, cs[s].Client)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s, err)
	}

	own := map[string]string{}
	for _, r := range resp.Resources {
		if err := codeError(r.ErrorCode, r.ErrorMessage); err != nil {
			return nil, fmt.Errorf("%s: %w", s, err)
		}
		for _, c := range r.Configs {
			if c.Source == kmsg.ConfigSourceGroupConfig && c.Value != nil {
				own[c.Name] = *c.Value
			}
		}
	}
	return own, nil
}

func (cs clusters) setGroupSetting(ctx context.Context, key groupSetting, value string) error {
	req := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: key.group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key.name, Value: &value}},
	}}}
	resp, err := req.RequestWith(ctx, cs[target].Client)
	if err != nil || len(resp.Resources) == 0 {
		return err
	}
	return codeError(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
}
