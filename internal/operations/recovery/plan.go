package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// Actions of a plan.
const (
	Restore = "restore" // missing from Redis
	Keep    = "keep"    // already in Redis
	Refuse  = "refuse"  // Redis holds conflicting state
)

// Plan lists the changes that a recovery makes.
type Plan struct {
	Topics []Topic `json:"topics"`
	Left   []Left  `json:"left"` // tables that are not restored
	// Cluster is the id of the cluster that Redis belongs to. If it is empty, the recovery assigns one.
	Cluster string  `json:"cluster,omitempty"`
	Backup  *Backup `json:"recovery_file"` // nil if there is none
	Hashes  []Hash  `json:"hashes"`
	Groups  []Group `json:"groups"`
	// NotRestored describes state that is permanently lost or needs a manual step.
	NotRestored []string `json:"not_restored"`

	state       *recoveryfile.State // nil if there is no backup
	schemaTexts []recoveryfile.Field
	// metadataLost is set if the Redis for metadata may lack state. lost also covers the Redis for messages, and a
	// backup that the operator chose.
	metadataLost, lost bool
}

// Topic is a topic as its table and the backup describe it.
type Topic struct {
	Name       string            `json:"topic"`
	ID         uuid.UUID         `json:"id"`
	Partitions int32             `json:"partitions"`
	Configs    map[string]string `json:"configs"`
	Table      metadata.Table    `json:"table"`
	Fence      int64             `json:"-"`
	UpdatedMs  int64             `json:"updated"` // time of the table's last change
	Action     string            `json:"action"`
	Why        string            `json:"why,omitempty"`
	Logs       []Log             `json:"logs"`
	// Suspended has the retention limits that are set to -1, each with the topic's own value or "" for the default.
	Suspended map[string]string `json:"retention_suspended,omitempty"`

	version int64 // the highest that the table or the backup has
	// decodingVersion is the least version to restore. A table can get a decoding before the settings that it is from,
	// and then ignores all settings of a lower version.
	decodingVersion int64
	inBackup        bool
	otherConfigs    map[string]string // the settings of the table or the backup, whichever was not chosen
	existing        *metadata.Topic   // as Redis has it, or nil
	// overTombstones is set if the topic may have been deleted while Redis had forgotten its table. No broker runs, so
	// no late write depends on the tombstones.
	overTombstones bool
}

// HasTable reports whether the topic has a table. Without one, only its definition is restored.
func (t *Topic) HasTable() bool { return t.Table.Location != "" }

// Log is a partition's log as it will be restored.
type Log struct {
	Partition int32  `json:"partition"`
	Start     int64  `json:"start"` // the first offset that consumers get
	End       int64  `json:"end"`   // the offset that the next record gets
	Records   int64  `json:"records"`
	Action    string `json:"action"`
	Why       string `json:"why,omitempty"`
	// Lost counts the offsets that the backup lists but no table holds.
	Lost int64 `json:"lost"`

	noRecords   bool                 // End is not the end of a table
	kept        *recoveryfile.Bounds // of the log that Redis still has
	storedStart int64                // the log start in the table, which can be below its first row
	trimmed     int64                // see recoveryfile.Bounds
	lastMs      uint64
	epochs      epoch.History
}

// Left is a table that is not restored.
type Left struct {
	Location string `json:"location"`
	Topic    string `json:"topic,omitempty"`
	Why      string `json:"why"`
}

const whySuperseded = "a later one has the topic"

// readTables finds each topic's table. If several live tables have the same topic name, the newest is used.
func (p *Plan) readTables(ctx context.Context, s Source, found *metadata.StoredState) error {
	newest := map[string]*remote.Found{}
	skip := func(f *remote.Found, why string) {
		p.Left = append(p.Left, Left{Location: f.Location, Topic: f.Topic, Why: why})
	}
	err := remote.Discover(ctx, s.Settings, s.Store, func(f *remote.Found) error {
		if f.Err != nil {
			return fmt.Errorf("read the table at %s: %w", f.Location, f.Err) // skipping it would lose a topic
		}
		other := newest[f.Topic]
		switch {
		case f.About.Deleting:
			skip(f, "it was being deleted")
		case found.Deleting[f.TopicID]:
			skip(f, "the topic is being deleted")
		case found.Dropped[f.Location]:
			skip(f, "the table is being deleted")
		case other == nil:
			newest[f.Topic] = f
		case isNewer(f, other):
			skip(other, whySuperseded)
			newest[f.Topic] = f
		default:
			skip(f, whySuperseded)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, f := range newest {
		t, err := topicOf(ctx, f)
		if err != nil {
			return err
		}
		p.Topics = append(p.Topics, t)
	}
	slices.SortFunc(p.Topics, func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	return nil
}

// isNewer reports whether table a belongs to a later topic incarnation than b, or else was changed later.
func isNewer(a, b *remote.Found) bool {
	if a.TopicID != b.TopicID {
		return a.TopicID.String() > b.TopicID.String()
	}
	return a.About.UpdatedMs > b.About.UpdatedMs
}

// topicOf builds a topic's plan from its table. The file list determines where each log starts.
func topicOf(ctx context.Context, f *remote.Found) (Topic, error) {
	var hidden *manifest.Hidden
	files, err := f.Open.Files(ctx, f.State)
	if err == nil {
		hidden, err = f.Open.Hidden(ctx, f.State)
	}
	if err != nil {
		return Topic{}, fmt.Errorf("read the table at %s: %w", f.Location, err)
	}
	t := Topic{
		Name: f.Topic, ID: f.TopicID, Partitions: f.About.Partitions, Configs: f.About.Configs, Table: f.Table,
		Fence: f.State.Fence, UpdatedMs: f.About.UpdatedMs, Action: Restore, version: f.About.TopicVersion,
		decodingVersion: f.State.Decoding.TopicVersion,
	}
	for partition := range t.Partitions {
		t.Logs = append(t.Logs, logOf(partition, f.State, files, hidden))
	}
	return t, nil
}

func logOf(partition int32, s *tables.State, all *manifest.Files, hidden *manifest.Hidden) Log {
	end, files := s.Ends[partition], all.Data[partition]
	l := Log{Partition: partition, End: end, Action: Restore, epochs: s.Epochs[partition], storedStart: s.Starts[partition]}
	l.Start = s.LogStart(partition, files)
	for _, f := range manifest.Extents(files) {
		l.Records += min(f.Rows, max(0, f.Last+1-l.Start))
		l.lastMs = max(l.lastMs, uint64(max(f.MaxAppendMs, 0)))
	}
	if s.Compacted() {
		l.Records, _ = all.Count(partition)
	}
	for _, f := range hidden.With(partition, nil) {
		l.lastMs = max(l.lastMs, uint64(max(f.MaxAppendMs, 0)))
	}
	return l
}
