package topicrestore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
)

// defineTopic returns the topic to create. format is the cluster's storage format.
func (r *Restore) defineTopic(ctx context.Context, format int) (*metadata.Topic, error) {
	redis, settings := r.Target.Metadata, r.Target.Settings
	if _, err := metadata.ReadResolvedTopics(ctx, redis.Redis, redis.Namespace, settings); err != nil {
		return nil, err
	}
	settings.SetFormat(format)

	configs, err := r.chooseConfigs()
	if err != nil {
		return nil, fmt.Errorf("settings of topic %s: %w", r.Name, err)
	}

	// A table ignores the settings of a version below the one that it has seen.
	version := r.source.topic.Version
	if table := r.source.table; table != nil {
		version = max(version, table.About.TopicVersion, table.State.Decoding.TopicVersion)
	}

	t := &metadata.Topic{
		Name: r.Name, ID: r.record.ID, Partitions: r.record.Partitions, Configs: configs, Version: version + 1,
		CreatedMs: metadata.CreatedMs(r.record.ID), Config: settings.Effective(r.Name, configs),
	}
	r.warnOfRetention(&t.Config)
	return t, nil
}

// chooseConfigs returns the topic's own settings. A default that the topic has relied on becomes one of them if the
// cluster now has another, or has another for the new name. A shorter retention would delete the restored records.
func (r *Restore) chooseConfigs() (map[string]string, error) {
	original, settings := r.source.topic, r.Target.Settings
	own := map[string]string{}
	maps.Copy(own, original.Configs)

	for _, setting := range settings.Settings() {
		then := r.Backup.Settings.Resolve(original.Name, original.Configs, &setting)[0].Value
		now := settings.Resolve(r.Name, original.Configs, &setting)[0].Value
		// A default that applies only at a topic's creation is among its own settings, if it had one.
		if then != now && !setting.AtCreation {
			own[setting.Name] = then
		}
	}

	delete(own, topicconfig.MaterializedViewName) // No view comes with the topic.
	if len(r.Configs) == 0 {
		return own, nil
	}

	wanted := settings.Chosen(r.Name, own)
	maps.Copy(wanted, r.Configs)
	altered, err := settings.Alter(r.Name, own, wanted)
	if err != nil {
		return nil, err
	}
	if r.source.table != nil && !topicconfig.Tiered(altered) && topicconfig.Tiered(own) {
		return nil, errors.New("its table holds records, so turn the remote tier off only after the restore")
	}

	effective := settings.Effective(r.Name, altered)
	return altered, effective.CheckRetention(r.Configs)
}

// warnOfRetention warns if the table may have records that have expired since the backup. Those from Redis count as
// appended by the restore.
func (r *Restore) warnOfRetention(c *topicconfig.Effective) {
	oldestKept, name := c.OldestKept(time.Now())
	expires := r.source.topic.CreatedMs < oldestKept.UnixMilli()
	if expires && r.source.table != nil {
		r.Warn(fmt.Sprintf("retention will delete the restored records from before %s: to keep them, restore with --topic-config %s=-1",
			oldestKept.UTC().Format(time.RFC3339), name))
	}
}
