package recovery

import (
	"cmp"
	"context"
	"maps"
	"strings"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// updateTopic gives a topic that Redis has the table, partitions and settings that it has forgotten.
func (a *attempt) updateTopic(ctx context.Context, v *versions) error {
	have := v.have
	table := v.tableOf(have.ID)

	// A forgotten table is attached only if the logs agree with it. Where they have diverged, the worker would truncate
	// the table, which has the only copy of those records.
	attach := table != nil && !v.owns(table)
	if attach {
		fits, err := a.tableFits(ctx, v, table)
		if err != nil {
			return err
		}
		if !fits {
			a.Log.Error("Redis has forgotten a table, and the topic has other records at its offsets: run korvet doctor",
				"topic", v.name, "table", table.Location)
			table, attach = nil, false
		}
	}
	if table != nil && !attach {
		if err := a.coverTable(ctx, v.entry, table); err != nil {
			return err
		}
	}

	// Changes made to a rewound Redis while the store was down have raised the topic's version. CheckedVersion leaves
	// them out, or else they would hide the store's later settings.
	laterInBackup := isLaterInBackup(v.saved, have)
	laterInTable := table != nil && table.About.TopicVersion > have.CheckedVersion()
	morePartitions := table != nil && table.About.Partitions > have.Partitions
	laterDecoding := table != nil && table.State.Decoding.TopicVersion > have.Version
	if !attach && !laterInBackup && !laterInTable && !laterDecoding && !morePartitions {
		return a.markChecked(ctx, have)
	}

	t, err := a.describe(ctx, v, have.ID, table)
	if err != nil {
		return err
	}

	// The version must not stay below the store's, or the topic would still look rewound. Settings that were changed
	// while the store was down are the latest of all, so they go on top of the restored ones.
	next := *have
	next.Unchecked = nil
	next.Partitions = max(have.Partitions, t.Partitions)
	next.Version = max(have.Version+1, t.version, t.decodingVersion)

	// The combined settings may differ from the store's too, so they cannot have the same version.
	if have.Unchecked != nil {
		next.Version++
	}
	if laterInBackup || laterInTable {
		next.Configs = have.WithUnchecked(t.Configs)
	} else if attach && !topicconfig.Tiered(have.Configs) {
		next.Configs = have.WithUnchecked(table.About.Configs)
	}

	// The logs and the table are restored before the topic changes. Otherwise a broker could start a restored partition
	// at offset 0, or the worker could create a second table. The logs of partitions that Redis knows need nothing
	// here: they continue after the table at their next takeover.
	for _, l := range t.Logs {
		if l.Partition >= have.Partitions {
			err = cmp.Or(err, t.restoreLog(ctx, a.Namespace, a.Messages, l))
		}
	}
	if err == nil && attach {
		err = a.attachTable(ctx, v, table)
	}
	if err != nil {
		return err
	}

	changed := next.Partitions != have.Partitions || !maps.Equal(next.Configs, have.Configs)
	if !changed && !laterDecoding && t.version <= have.CheckedVersion() {
		return a.markChecked(ctx, have)
	}

	// Alter fails if the topic has changed since it was read, so it cannot overwrite a concurrent change.
	if err := a.Metadata.Alter(ctx, have, &next); err != nil {
		return err
	}
	a.Log.Warn("restored the partitions and settings of a topic that Redis had forgotten",
		"topic", v.name, "partitions", next.Partitions)
	if have.Unchecked != nil && len(have.Unchecked.Settings) > 0 {
		a.note("check them with 'korvet topics describe "+v.name+"'", "the restored settings of topic %s were combined "+
			"with changes made while the store was down: %s", v.name, strings.Join(have.Unchecked.Settings, ", "))
	}
	return nil
}

// markChecked records that the store has no later settings of a topic.
func (a *attempt) markChecked(ctx context.Context, t *metadata.Topic) error {
	if t.Unchecked == nil {
		return nil
	}
	next := *t
	next.Unchecked = nil
	return a.Metadata.Alter(ctx, t, &next)
}

// coverTable records again which partitions have been copied, so that their logs wait for the store if it fails.
func (a *attempt) coverTable(ctx context.Context, entry *metadata.Table, table *remote.Found) error {
	highest := int32(-1)
	for p := range table.State.Ends {
		highest = max(highest, p)
	}
	if highest < 0 || entry.MayHave(highest) {
		return nil
	}
	return a.Live.Tables.CoverTable(ctx, *entry, highest)
}

// tableFits reports whether a forgotten table can become a topic's without the loss of any copied record.
func (a *attempt) tableFits(ctx context.Context, v *versions, table *remote.Found) (bool, error) {
	inUse, err := a.tableInUse(ctx, v)
	if inUse || err != nil {
		return false, err
	}

	for p, tableEnd := range table.State.Ends {
		log, err := a.Messages.ReadStatus(ctx, redisstream.NewKeys(a.Namespace, v.name, p))
		if err != nil {
			return false, err
		}
		if log.TopicID == hexID(table.TopicID) && !agree(&log, tableEnd, table.State.Epochs[p]) {
			return false, nil
		}
	}
	return true, nil
}

// agree reports whether a log contains its table's history, or will continue after it.
func agree(log *redisstream.PartitionStatus, tableEnd int64, epochs epoch.History) bool {
	end := redisstream.EndOffset(log.LastSeq)
	table := redisstream.RemoteLog{End: tableEnd, Epochs: epochs}
	return table.Extends(log.Epochs, end) || epoch.Fork(log.Epochs, end, epochs, tableEnd) == tableEnd
}

func (a *attempt) attachTable(ctx context.Context, v *versions, table *remote.Found) error {
	// tableFits has found that the registered table is empty or deleted, so dropping it loses no records. If a copy
	// has begun since, this attempt fails, and the next one finds the table in use.
	if v.entry != nil {
		if err := a.Live.Tables.DropUnusedTable(ctx, *v.entry); err != nil {
			return err
		}
	}
	restored, err := a.Metadata.Table(ctx, table.Table)
	if restored {
		a.Log.Warn("restored a table that Redis had forgotten", "topic", v.name, "table", table.Location)
	}
	return err
}
