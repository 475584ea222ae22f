// Package inspect compares the remote tier's tables with the logs in Redis. It reports where records are stored and
// verifies that none is missing. It never writes.
package inspect

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/health/freshness"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/kafka/historywire"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/operations/tablerepair"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// Source gives access to the tables and the logs.
type Source struct {
	remote.Settings
	Store objstore.Store
	// Metadata and Messages read Redis. If they are nil, tables are inspected from the object store alone.
	Metadata *metadata.Restorer
	Messages *redisstream.Store
	// MaxValueBytes bounds a decompressed value, with the same limit as the brokers.
	MaxValueBytes int
	// StaleReason explains a topic's table, from Redis. It may be nil.
	StaleReason func(ctx context.Context, topic string) (*freshness.Reason, error)
	// Hides reports whether a topic's tables are left out. It may be nil.
	Hides func(topic string) bool
	// Repair lets Verify find what the store lacks. It is nil without Redis.
	Repair *tablerepair.Cluster
	// Columns is needed by Misfits, and its Settings by all that reads Redis.
	Columns ColumnRules
}

func (s *Source) hides(topic string) bool { return s.Hides != nil && s.Hides(topic) }

// Table is a table and the logs of its topic.
type Table struct {
	Name          string    `json:"table"`
	Topic         string    `json:"topic"`
	TopicID       uuid.UUID `json:"topic_id"`
	Location      string    `json:"location"`
	State         string    `json:"state"` // one of the State constants
	Problem       string    `json:"problem,omitempty"`
	Version       int64     `json:"version"` // number of the metadata file
	MetadataBytes int       `json:"metadata_bytes"`
	UpdatedMs     int64     `json:"updated"`
	Snapshots     int       `json:"snapshots"`
	Snapshot      int64     `json:"snapshot"` // id of the current snapshot
	Fence         int64     `json:"fence"`
	Files         int       `json:"files"`
	DeleteFiles   int       `json:"delete_files"`
	Rows          int64     `json:"rows"`  // in data files, including rows that engines have deleted
	Bytes         int64     `json:"bytes"` // of the current snapshot's data files
	Partitions    []Part    `json:"partitions"`
	// LiveRows is nil unless the table and all of its topic's logs could be read.
	LiveRows *RowCount `json:"live_rows,omitempty"`
	// StoredBytes is the size of all of the table's files. It is nil unless they have been listed.
	StoredBytes *int64 `json:"stored_bytes,omitempty"`
	// Compaction is nil unless the topic is or was compacted.
	Compaction *Compaction `json:"compaction,omitempty"`
	// TableHistory describes the rows that have left the log. It is nil unless the table keeps them.
	TableHistory *historywire.History `json:"table_history,omitempty"`
	// HistoryValues is nil unless the table drops raw values, or has done so.
	HistoryValues *HistoryValues `json:"history_values,omitempty"`
	// Stale is set by Describe if the table lacks records that it should have, or that it gets only later.
	Stale *freshness.Reason `json:"stale,omitempty"`

	found  *remote.Found
	files  *manifest.Files
	hidden *manifest.Hidden
	topic  *metadata.Topic
}

// States of tables.
const (
	StateLive     = "live"     // belongs to a topic
	StateReserved = "reserved" // reserved for a topic, but not written yet
	StateNone     = "none"     // the topic is tiered, but has no table yet
	StateDeleting = "deleting" // detached from its topic, and being deleted
	StateUnknown  = "unknown"  // not registered in Redis
	StateDamaged  = "damaged"  // unreadable
)

// Part is one partition of a table.
type Part struct {
	Partition int32 `json:"partition"`
	Files     int   `json:"files"`
	Rows      int64 `json:"rows"`
	Bytes     int64 `json:"bytes"`
	Start     int64 `json:"start,omitempty"` // the log start as the table has stored it
	First     int64 `json:"first"`           // lowest offset of a row; -1 if there is none
	Last      int64 `json:"last"`
	End       int64 `json:"end"` // the offset after the last one ever copied
	Log       *Log  `json:"log,omitempty"`
	// HistoryBytes is the part of Bytes that lies below Start.
	HistoryBytes int64 `json:"history_bytes,omitempty"`
}

// registry holds the topics and tables that Redis lists.
type registry struct {
	remains    *metadata.StoredState
	byLocation map[string]metadata.Table
}

// All describes every table with its StoredBytes, sorted by location.
func (s *Source) All(ctx context.Context) ([]*Table, error) {
	list, err := s.Tables(ctx, func(string, string) bool { return true })
	if err != nil {
		return nil, err
	}

	s.addStoredBytes(ctx, list)
	return list, nil
}

// Tables describes the tables for which wanted returns true, sorted by location.
func (s *Source) Tables(ctx context.Context, wanted func(table, topic string) bool) ([]*Table, error) {
	known, err := s.readRegistry(ctx)
	if err != nil {
		return nil, err
	}
	shown := func(table, topic string) bool { return wanted(table, topic) && !s.hides(topic) }
	isOther := func(location string) bool { // Only the store knows the topic of a table that Redis does not list.
		entry, registered := known.byLocation[location]
		return registered && !shown(entry.Name, entry.Topic)
	}

	var list []*Table
	var reading errgroup.Group
	reading.SetLimit(remote.ConcurrentReads)
	err = remote.DiscoverExcept(ctx, s.Settings, s.Store, isOther, func(f *remote.Found) error {
		entry, registered := known.byLocation[f.Location]
		delete(known.byLocation, f.Location)
		if registered {
			f.Name = entry.Name
			f.Topic = cmp.Or(f.Topic, entry.Topic)
		}
		if shown(f.Name, f.Topic) {
			t := new(Table)
			list = append(list, t)
			reading.Go(func() error {
				*t = *s.table(ctx, f, known, registered)
				return nil
			})
		}
		return nil
	})
	if err := cmp.Or(reading.Wait(), err); err != nil {
		return nil, err
	}

	for _, entry := range known.byLocation { // registered, but not in the store
		if shown(entry.Name, entry.Topic) {
			t := &Table{
				Name: entry.Name, Topic: entry.Topic, TopicID: entry.TopicID, Location: entry.Location,
				State: StateReserved, Partitions: []Part{},
			}
			t.setTopic(known.remains.Topics[entry.Topic])
			list = append(list, t)
		}
	}
	list = append(list, topicsWithoutTable(known.remains, list, shown)...)
	slices.SortFunc(list, func(a, b *Table) int {
		return cmp.Or(strings.Compare(a.Location, b.Location), strings.Compare(a.Topic, b.Topic))
	})
	return list, s.addLogs(ctx, list)
}

func (s *Source) readRegistry(ctx context.Context) (*registry, error) {
	known := &registry{remains: &metadata.StoredState{}, byLocation: map[string]metadata.Table{}}
	if s.Metadata == nil {
		return known, nil
	}
	var err error
	known.remains, err = s.Metadata.ReadState(ctx)
	if err != nil {
		return nil, err
	}
	for _, t := range known.remains.Tables {
		known.byLocation[t.Location] = t
	}
	return known, nil
}

// table describes a table that was found in the store.
func (s *Source) table(ctx context.Context, f *remote.Found, known *registry, registered bool) *Table {
	t := &Table{Name: f.Name, Topic: f.Topic, TopicID: f.TopicID, Location: f.Location, Partitions: []Part{}, found: f}
	t.State = StateLive
	switch {
	case f.About.Deleting || known.remains.Dropped[f.Location]:
		t.State = StateDeleting
	case s.Metadata != nil && !registered:
		t.State = StateUnknown
	}
	if f.Err != nil {
		t.damaged(f.Err)
		return t
	}
	if topic := known.remains.Topics[t.Topic]; topic != nil && topic.ID == t.TopicID {
		t.topic = topic
	}
	t.Version = f.About.Version
	t.MetadataBytes = f.About.Bytes
	t.UpdatedMs = f.About.UpdatedMs
	t.Snapshots = f.About.Snapshots
	t.Snapshot = f.State.Snapshot()
	t.Fence = f.State.Fence
	if err := t.readFiles(ctx); err != nil {
		t.damaged(err)
		return t
	}
	t.DeleteFiles = len(t.files.Deletes)
	count := f.About.Partitions
	if t.topic != nil {
		count = max(count, t.topic.Partitions)
	}
	for partition := range count {
		p := partOf(partition, f.State.Ends[partition], t.files.Data[partition])
		p.Start = f.State.Starts[partition]
		if p.Files > 0 {
			tableStart := f.State.TableStart(partition)
			p.First = min(max(p.First, tableStart), p.Last)
			p.HistoryBytes = rowsBetween(t.files.Data[partition], tableStart, p.Start).Bytes
			p.Rows -= t.files.Trimmed(partition)
		}
		t.Partitions = append(t.Partitions, p)
	}
	for _, p := range t.Partitions {
		t.Files += p.Files
		t.Rows += p.Rows
		t.Bytes += p.Bytes
	}
	t.addCompaction()
	if h := t.HistoryBefore(math.MaxInt64); !h.Empty() || topicconfig.WantsHistory(f.About.Configs) {
		t.TableHistory = &h
		t.HistoryValues = t.historyValues()
	}
	return t
}

// setTopic gives a table that is not written yet its topic's partitions.
func (t *Table) setTopic(topic *metadata.Topic) {
	if topic == nil || topic.ID != t.TopicID {
		return
	}
	t.topic = topic
	for p := range topic.Partitions {
		t.Partitions = append(t.Partitions, partOf(p, 0, nil))
	}
}

// topicsWithoutTable returns a placeholder for each tiered topic that has no table yet.
func topicsWithoutTable(
	remains *metadata.StoredState, list []*Table, wanted func(table, topic string) bool,
) (missing []*Table) {
	has := map[uuid.UUID]bool{}
	for _, t := range remains.Tables {
		has[t.TopicID] = true
	}
	for _, t := range list {
		has[t.TopicID] = has[t.TopicID] || t.State != StateDeleting
	}
	for _, topic := range remains.Topics {
		if tiered(topic) && !has[topic.ID] && !remains.Deleting[topic.ID] && wanted("", topic.Name) {
			t := &Table{Topic: topic.Name, TopicID: topic.ID, State: StateNone, Partitions: []Part{}}
			t.setTopic(topic)
			missing = append(missing, t)
		}
	}
	return missing
}

// tiered reports whether a topic enables tiering. The setting is always stored with the topic.
func tiered(t *metadata.Topic) bool { return topicconfig.Tiered(t.Configs) }

func (t *Table) damaged(err error) {
	if t.State != StateDeleting { // missing files are expected during a deletion
		t.State = StateDamaged
	}
	t.Problem = redact.Text(err.Error())
}

func partOf(partition int32, end int64, files []manifest.File) Part {
	p := Part{Partition: partition, End: end, First: -1, Last: -1, Files: len(files)}
	for i, f := range files {
		p.Rows += f.Rows
		p.Bytes += f.Bytes
		if i == 0 || f.First < p.First {
			p.First = f.First
		}
		p.Last = max(p.Last, f.Last)
	}
	return p
}

// Find describes the tables with the given table name or topic name.
func (s *Source) Find(ctx context.Context, name string) ([]*Table, error) {
	list, err := s.Tables(ctx, func(table, topic string) bool { return table == name || topic == name })
	if err == nil && len(list) == 0 {
		err = fmt.Errorf("there is no table or tiered topic named %s in %s: 'korvet tables list' shows the names",
			name, s.NamespaceFolder())
	}
	return list, err
}

// File is a data file or a delete file, as the manifests describe it.
type File struct {
	Location  string `json:"location"`
	Partition int32  `json:"partition"`
	Deletes   bool   `json:"deletes,omitempty"`
	Of        string `json:"of,omitempty"` // the only data file that the deletes apply to
	Rows      int64  `json:"rows,omitempty"`
	Bytes     int64  `json:"bytes"`
	First     int64  `json:"first"`
	Last      int64  `json:"last"`
	From      int64  `json:"from,omitempty"` // timestamps of the records, ms
	To        int64  `json:"to,omitempty"`
}

// DataFiles lists the table's data files by partition and offset, followed by its delete files.
func (t *Table) DataFiles() []File {
	list := []File{}
	if t.files == nil {
		return list
	}
	for _, p := range t.Partitions {
		for _, f := range t.files.Data[p.Partition] {
			file := File{
				Location: f.Location, Partition: f.Partition, Rows: f.Rows, Bytes: f.Bytes, First: f.First,
				Last: f.Last,
			}
			if f.Timed {
				file.From, file.To = f.MinTimestamp, f.MaxTimestamp
			}
			list = append(list, file)
		}
	}
	for _, d := range t.files.Deletes {
		list = append(list, File{
			Location: d.Location, Partition: d.Partition, Deletes: true, Of: d.Of, Bytes: d.Bytes, First: -1, Last: -1,
		})
	}
	return list
}

// History lists the table's snapshots, oldest first.
func (t *Table) History() []tables.Snapshot {
	if t.found == nil || t.found.State == nil {
		return []tables.Snapshot{}
	}
	return t.found.State.Commits()
}
