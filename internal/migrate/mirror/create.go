package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/migrate"
)

// completeTarget creates the missing topics and partitions, and applies Options.Configs.
func (m *Move) completeTarget(ctx context.Context) (changed bool, _ error) {
	var missing []*topic
	for _, t := range m.sorted() {
		t.refusal = nil
		switch {
		case t.state() == NotStarted:
			missing = append(missing, t)
		case t.state() != Mirroring:
		case t.incomplete():
			changed = true
			m.refuse(t, m.addPartitions(ctx, t))
		}
		if t.state() == Mirroring && !t.overridden && len(m.o.Configs) > 0 {
			err := m.clusters.alter(ctx, t.name, m.overriding(t))
			changed = true
			t.overridden = err == nil
			m.refuse(t, err)
		}
	}
	for topics := range slices.Chunk(missing, migrate.TopicsPerRequest) {
		creations, err := m.planCreations(ctx, topics)
		if err == nil {
			err = m.clusters.create(ctx, creations, migrate.Create)
		}
		if err != nil {
			return changed, err
		}
		for _, c := range creations {
			m.refuse(c.topic, c.err)
			if c.err == nil {
				changed = true
				m.created = append(m.created, c.name)
				m.notices.add("topic "+c.name, "created mirror topic %s with %s", c.name,
					kafkaadmin.Count(len(c.parts), "partition"))
			}
		}
	}
	return changed, nil
}

// refuse records why a change of a topic failed, if it did. A change that a concurrent run has made is no problem.
func (m *Move) refuse(t *topic, err error) {
	switch {
	case err == nil, errors.Is(err, kerr.TopicAlreadyExists):
	case kafkaadmin.Retriable(err):
		m.waiting = err
	default:
		t.refusal = err
	}
}

func (m *Move) addPartitions(ctx context.Context, t *topic) error {
	updated, err := m.o.To.Admin.UpdatePartitions(ctx, len(t.parts), t.name)
	one := updated[t.name]
	switch {
	case err != nil:
		return fmt.Errorf("add partitions to topic %s: %w", t.name, err)
	case one.Err == nil:
		m.notices.add("topic "+t.name, "topic %s now has %d partitions", t.name, len(t.parts))
	case !strings.Contains(one.ErrMessage, "already has"):
		return kafkaadmin.TopicError("add partitions to", t.name, one.Err, one.ErrMessage)
	}
	return nil
}

// overriding returns the settings that apply Options.Configs to a topic and keep them from following the source.
func (m *Move) overriding(t *topic) map[string]string {
	values := m.chosen(t)
	names := slices.AppendSeq(slices.Clone(t.overrides), maps.Keys(values))
	if len(names) > 0 {
		slices.Sort(names)
		values[topicconfig.MirrorOverrides] = strings.Join(slices.Compact(names), ",")
	}
	return values
}

// creation is a topic to create.
type creation struct {
	*topic
	from    migrate.Settings // of the source
	configs map[string]string
	left    []string          // the source's own settings that are not copied
	values  map[string]string // all settings, as the target has last reported them
	err     error
}

// planCreations computes the settings of new topics. It asks the target which ones they would get by default.
func (m *Move) planCreations(ctx context.Context, topics []*topic) ([]*creation, error) {
	from, err := m.clusters.readSettings(ctx, source, names(topics))
	if err != nil {
		return nil, err
	}
	var creations []*creation
	for _, t := range topics {
		c := &creation{topic: t, configs: m.overriding(t), err: from[t.name].Err}
		c.configs[topicconfig.MirrorEnable] = "true"
		c.configs[topicconfig.MirrorSource] = m.origin(t)
		creations = append(creations, c)
	}
	if err := m.clusters.create(ctx, creations, migrate.ValidateOnly); err != nil {
		return nil, err
	}
	for _, c := range creations {
		var changes map[string]string
		defaults := migrate.Settings{Values: c.values}
		changes, c.left = differences(from[c.name], defaults, slices.Collect(maps.Keys(c.configs)))
		maps.Copy(c.configs, changes)
		c.from = from[c.name]
	}
	return creations, nil
}

// create creates or validates the topics that have no error yet.
func (cs clusters) create(ctx context.Context, creations []*creation, mode migrate.CreateMode) error {
	var asked []migrate.NewTopic
	for _, c := range creations {
		if c.err == nil {
			asked = append(asked, migrate.NewTopic{Name: c.name, Partitions: int32(len(c.parts)), Configs: c.configs})
		}
	}

	results, err := cs[target].CreateTopics(ctx, mode, asked...)
	if err != nil {
		return fmt.Errorf("create topics: %w", err)
	}
	for _, c := range creations {
		if c.err == nil {
			c.readResult(results[c.name])
		}
	}
	return nil
}

func (c *creation) readResult(result migrate.CreateResult) {
	message := result.Message
	if strings.Contains(message, "Unknown topic config name: mirror.") {
		message = "the target has no mirror topics: it must be a current version of korvet"
	}
	if result.Err != nil {
		c.err = kafkaadmin.TopicError("create", c.name, result.Err, message)
	} else if result.ValuesErr != nil {
		c.err = kafkaadmin.TopicError("describe the settings of", c.name, result.ValuesErr, "")
	}
	c.values = result.Values
}

func names(topics []*topic) (list []string) {
	for _, t := range topics {
		list = append(list, t.name)
	}
	return list
}
