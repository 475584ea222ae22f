package mirror

import (
	"context"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/migrate"
)

// This file deals with the rows that a target lacks although every record was copied.

const (
	retentionMs    = "retention.ms"
	retentionBytes = "retention.bytes"
	cleanupPolicy  = "cleanup.policy"
)

// chosen returns Options.Configs with the settings that they imply for a topic. A table without a time limit is meant
// to keep what its source deletes, so it takes over neither the source's size limit nor a later change to compaction. A
// source that is compacted already gets a table of latest rows.
func (m *Move) chosen(t *topic) map[string]string {
	values := map[string]string{}
	for name, value := range m.o.Configs {
		values[name] = *value
	}
	if values[retentionMs] != "-1" || values["remote.storage.enable"] != "true" {
		return values
	}

	implied := map[string]string{retentionBytes: "-1"}
	if !t.compacted {
		implied[cleanupPolicy] = "delete"
	}
	maps.DeleteFunc(implied, func(name, _ string) bool { return slices.Contains(t.overrides, name) })
	maps.Copy(implied, values)
	return implied
}

// retentionNotes describes where a mirror with a retention of its own does something else than that: the retention has
// no effect, or the source's settings remove records as well. These are no errors, because one --config covers all topics.
func retentionNotes(topic string, from, to migrate.Settings) (notes []string) {
	overrides := topicconfig.SplitList(to.Values[topicconfig.MirrorOverrides])
	if !topicconfig.OwnRetention(overrides) {
		return nil
	}

	effective := topicconfig.Described(topic, to.Values)
	if err := effective.CheckRetention(to.Select(overrides)); err != nil {
		add(&notes, "topic %s: %v", topic, err)
	}

	note := func(name, cure string) {
		if !slices.Contains(overrides, name) {
			add(&notes, "topic %s also loses records to its source's %s=%s: --config %s=%s keeps them",
				topic, name, from.Values[name], name, cure)
		}
	}
	for _, name := range []string{retentionMs, retentionBytes} {
		if limit := from.Values[name]; limit != "" && limit != "-1" {
			note(name, "-1")
		}
	}
	if from.Compacted() {
		note(cleanupPolicy, "delete")
	}
	return notes
}

// HistoryLeft describes, for each topic, the rows that only its table at the source has. A move reads logs, so it does
// not copy them.
func (m *Move) HistoryLeft(ctx context.Context) []string {
	left := []string{}
	for some := range slices.Chunk(names(m.sorted()), migrate.TopicsPerRequest) {
		losses := topics.HistoryLostByDelete(ctx, m.o.From.Client, some)
		for _, name := range slices.Sorted(maps.Keys(losses)) {
			left = append(left, losses[name].NotCopied(name))
		}
	}
	return left
}
