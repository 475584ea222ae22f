package recovery

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
)

// untieredGap is how far above its last known end an untiered log continues. Records may have been appended after the
// backup, and their offsets must not be reused.
const untieredGap = 1_000_000_000

// addBackupTopics completes the topics that have tables, and adds those that have none.
func (p *Plan) addBackupTopics(ctx context.Context, t Target, found *metadata.StoredState) error {
	if p.state == nil {
		return nil
	}
	tiered := map[string]int{}
	for i := range p.Topics {
		tiered[p.Topics[i].Name] = i
	}
	for _, saved := range p.state.Topics {
		i, hasTable := tiered[saved.Name]
		if hasTable && p.Topics[i].ID == saved.ID {
			p.Topics[i].merge(saved, p.Backup)
			continue
		}
		superseded := hasTable && p.Topics[i].ID.String() > saved.ID.String()
		if !p.lost || superseded {
			continue
		}
		if have := found.Topics[saved.Name]; have != nil && have.ID != saved.ID {
			p.notRestored("topic %s with id %s: Redis has another topic of that name", saved.Name, saved.ID)
			continue
		}
		deleted, err := t.Metadata.Deleted(ctx, saved.ID)
		if err != nil {
			return err
		}
		switch {
		case deleted || found.Deleting[saved.ID]:
		case hasTable:
			p.Left = append(p.Left, Left{Location: p.Topics[i].Table.Location, Topic: saved.Name, Why: whySuperseded})
			p.Topics[i] = p.untiered(saved)
		default:
			p.Topics = append(p.Topics, p.untiered(saved))
		}
	}
	slices.SortFunc(p.Topics, func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	return nil
}

// untiered plans a topic without a table: it comes back empty.
func (p *Plan) untiered(saved recoveryfile.Topic) Topic {
	t := Topic{
		Name: saved.Name, ID: saved.ID, Configs: configsOf(saved), UpdatedMs: p.Backup.Time.UnixMilli(),
		Action: Restore, inBackup: true, version: saved.Version,
	}
	t.grow(int32(len(saved.Logs)))
	for i, b := range saved.Logs {
		l := &t.Logs[i]
		l.Start, l.End = b.End+untieredGap, b.End+untieredGap
		l.Lost = b.End - b.Start
		if topicconfig.Mirror(t.Configs) { // the same records are copied to the same offsets again
			l.Start, l.End = b.Start, b.Start
		}
	}
	return t
}

// configsOf returns a copy of a topic's settings that is never nil.
func configsOf(saved recoveryfile.Topic) map[string]string {
	configs := map[string]string{}
	maps.Copy(configs, saved.Configs)
	return topicconfig.JoinPins(configs, saved.Pinned)
}

// grow adds empty partitions, up to a total.
func (t *Topic) grow(partitions int32) {
	for ; t.Partitions < partitions; t.Partitions++ {
		l := Log{Partition: t.Partitions, Action: Restore}
		if !t.HasTable() {
			l.Start, l.End = untieredGap, untieredGap
			l.noRecords = true
		}
		t.Logs = append(t.Logs, l)
	}
}

// merge adds the backup's information to a topic that has a table. The settings of the higher version win. Without
// versions the backup's do, unless it is outdated: changes reach it within seconds, and the table only at the next tick.
func (t *Topic) merge(saved recoveryfile.Topic, b *Backup) {
	t.inBackup = true
	laterInTable := saved.Version > 0 && t.version > saved.Version
	laterInBackup := t.version > 0 && saved.Version > t.version
	t.version = max(t.version, saved.Version)
	t.otherConfigs = saved.Configs
	tableIsNewer := !laterInBackup && t.UpdatedMs > b.Time.UnixMilli()
	justTiered := topicconfig.Tiered(t.Configs) && !topicconfig.Tiered(saved.Configs)
	tableWins := laterInTable || tableIsNewer && (b.Outdated || justTiered)
	if !tableWins {
		t.otherConfigs = t.Configs
		t.Configs = configsOf(saved)
	}
	t.grow(int32(len(saved.Logs)))
	for i, known := range saved.Logs {
		l := &t.Logs[i]
		l.Lost = max(0, known.End-max(l.End, known.Start))

		// A log can begin with offsets that have no row, such as an aborted transaction. Starting it at the first row
		// would reset the consumers that are positioned there.
		l.Start = max(l.storedStart, known.Start)
		l.trimmed = known.Trimmed
		if l.Start > l.End { // records were deleted before they were copied
			l.End = l.Start
			l.noRecords = true
		}
	}
}

// suspendRetention lifts the retention limits of restored records wherever their former value is unknown. Otherwise a
// default that was lost with Redis would have the worker delete what was just recovered.
func (p *Plan) suspendRetention(ctx context.Context, s Source, t Target, found *metadata.StoredState) error {
	// In a Cluster, the topics can survive the shard with the defaults.
	defaultsLost := false
	if p.state == nil && t.Metadata.Sharded() && (found.Incomplete() || found.Recovering || p.restoresLogs()) {
		revision, err := t.backupRedis().Revision(ctx, recoveryfile.Configs)
		if err != nil {
			return err
		}
		defaultsLost = revision == ""
	}
	current := p.Backup != nil && !p.Backup.Outdated
	for i := range p.Topics {
		topic := &p.Topics[i]
		known := current && (topic.inBackup || metadata.CreatedMs(topic.ID) > p.Backup.Time.UnixMilli())
		keptWithoutDefaults := topic.Action == Keep && defaultsLost
		atRisk := topic.Action == Restore || keptWithoutDefaults
		if topic.HasTable() && !known && atRisk {
			topic.suspendRetention(s)
		}
	}
	return nil
}

func (p *Plan) restoresLogs() bool {
	return slices.ContainsFunc(p.Topics, func(t Topic) bool {
		return slices.ContainsFunc(t.Logs, func(l Log) bool { return l.Action == Restore && l.End > 0 })
	})
}

// suspendRetention keeps a limit only if it is the topic's own, and the table and the backup agree on it.
func (t *Topic) suspendRetention(s Source) {
	effective := s.Schema.Effective(t.Name, t.Configs)
	limits := map[string]int64{"retention.ms": effective.RetentionMs, "retention.bytes": effective.RetentionBytes}
	for name, limit := range limits {
		own, isSet := t.Configs[name]
		neverDeletes := !effective.Delete && t.Configs["cleanup.policy"] != ""
		certain := isSet && (!t.inBackup || t.otherConfigs[name] == own)
		if limit < 0 || neverDeletes || certain {
			continue
		}
		t.suspend(name)
	}
	if !effective.Compact {
		t.suspendTableRetention()
	}
}

// suspendTableRetention lifts the limit of a table that outlives its log, if the table and the backup disagree on it.
// It does so too if the log's limits were lifted, because a table's limit is not valid beside a log that has none.
func (t *Topic) suspendTableRetention() {
	const name = topicconfig.TableRetention
	own, other := t.Configs[name], t.otherConfigs[name]
	wanted := topicconfig.WantsHistory(t.Configs) || topicconfig.WantsHistory(t.otherConfigs)
	disputed := t.inBackup && other != own
	uncertain := disputed || len(t.Suspended) > 0
	if !wanted || !uncertain || own == "-1" {
		return
	}

	t.suspend(name)
	t.Suspended[name] = cmp.Or(own, other) // resuming with the default would delete the history
}

// ResumeCommand returns the command that restores the topic's suspended retention limits.
func (t *Topic) ResumeCommand() string {
	alter := "korvet topics --alter --topic " + t.Name
	words := []string{alter}
	for _, name := range slices.Sorted(maps.Keys(t.Suspended)) {
		if own := t.Suspended[name]; own != "" {
			words = append(words, "--config", name+"="+own)
		} else {
			words = append(words, "--delete-config", name)
		}
	}

	if topicconfig.Protected(t.Configs) { // The protection refuses a lower retention.
		const protection = "--config " + topicconfig.DeletionProtection
		words = append(words, protection+"=false", "&&", alter, protection+"=true")
	}
	return strings.Join(words, " ")
}

// suspend sets a retention limit to -1.
func (t *Topic) suspend(name string) {
	if t.Suspended == nil {
		configs := map[string]string{}
		maps.Copy(configs, t.Configs)
		t.Configs = configs
		t.Suspended = map[string]string{}
	}
	t.Suspended[name] = t.Configs[name]
	t.Configs[name] = "-1"
}
