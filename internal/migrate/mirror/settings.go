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
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/migrate"
)

// readSettings reads the named settings of topics, or all of them.
func (cs clusters) readSettings(
	ctx context.Context, s side, topics []string, only ...string,
) (map[string]migrate.Settings, error) {
	return readSettings(ctx, cs[s].Client, s, topics, only)
}

// readSettings is migrate.ReadSettings with a result for every topic, and with errors that name the side.
func readSettings(
	ctx context.Context, via kmsg.Requestor, s side, topics, only []string,
) (map[string]migrate.Settings, error) {
	all, err := migrate.ReadSettings(ctx, via, migrate.SettingsQuery{Topics: topics, Only: only})
	if err != nil {
		return nil, fmt.Errorf("describe topic settings at the %s: %w", s, err)
	}

	for _, name := range topics {
		one, described := all[name]
		if !described {
			one.Err = fmt.Errorf("the %s did not describe the settings of topic %s", s, name)
		} else if one.Err != nil {
			one.Err = kafkaadmin.TopicError("describe the settings of the "+s.String()+"'s", name, one.Err, "")
		}
		all[name] = one
	}
	return all, nil
}

// localSettings are the prefixes of the settings that describe how a cluster stores a topic, which mean something else
// in Redis, or would change the copied records.
var localSettings = []string{
	"follower.replication.", "leader.replication.", "local.retention.", "log.append.timestamp.header", "mirror.",
	"remote.", "segment.", "storage.", topicconfig.MaterializedViewName,
}

// differences returns the values that the target must get to behave like the source, whose own settings stay its own.
// left lists the source's own settings that cannot be copied. Those that are overridden are in neither result.
func differences(from, to migrate.Settings, overrides []string) (changes map[string]string, left []string) {
	changes = map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(from.Values)) {
		value := from.Values[name]
		pinnedHistory := name == topicconfig.TableRetention && topicconfig.WantsHistory(from.Values)
		own := slices.Contains(from.Own, name) || pinnedHistory
		have, known := to.Values[name]
		local := slices.ContainsFunc(localSettings, func(p string) bool { return strings.HasPrefix(name, p) })
		ownOnlyAtSource := own && !slices.Contains(to.Own, name)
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

	return migrate.RetryUnknownTopic(ctx, func() error {
		altered, err := request(ctx, changes, topic)
		if err != nil {
			return fmt.Errorf("change the settings of topic %s: %w", topic, err)
		}
		one, err := altered.On(topic, nil)
		if err = cmp.Or(err, one.Err); err != nil {
			return kafkaadmin.TopicError("change the settings of", topic, err, one.ErrMessage)
		}
		return nil
	})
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
		err := cmp.Or(from[name].Err, to[name].Err)
		if notes := retentionNotes(name, from[name], to[name]); len(notes) > 0 {
			f.notices.add("limits "+name, "%s", strings.Join(notes, "; "))
		}

		overrides := topicconfig.SplitList(to[name].Values[topicconfig.MirrorOverrides])
		changes, _ := differences(from[name], to[name], overrides)
		isNew := len(changes) > 0 && !maps.Equal(changes, f.applied[name])
		if err == nil && isNew && topicconfig.Mirror(to[name].Values) {
			err = f.clusters.alter(ctx, name, changes)
		}
		if err == nil {
			f.applied[name] = changes
		}
		problems = append(problems, err)
	}
	return errors.Join(problems...)
}
