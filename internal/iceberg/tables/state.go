package tables

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/record/epoch"
)

// ErrFenced means that a worker with a higher fencing token has committed to the table. Nothing was changed.
var ErrFenced = errors.New("a newer storage worker has changed the table")

// These table properties identify the topic and record the progress of copying. They change in the same metadata file
// as the data that they describe, and survive engines' rewrites.
const (
	TopicIDProperty = chain.TopicIDProperty
	TopicProperty   = "korvet.topic"
	FenceProperty   = "korvet.fence"
	EndProperty     = "korvet.end." // + partition: the offset after the last one ever added
	// StartProperty + partition: the log start, at most the end. Consumers get no row below it.
	StartProperty = "korvet.start."
	// TableStartProperty + partition: see State.TableStart. Only tables that keep history have it.
	TableStartProperty = "korvet.table-start."
	// ErasedProperty + partition: the offset below which Redis must not serve its copies, because engines deleted rows.
	ErasedProperty = "korvet.erased."
	// checkedProperty is the sequence number up to which engines' commits were checked for deleted rows.
	checkedProperty = "korvet.checked-sequence"
	// EpochsProperty + partition: the leader epoch history below the end, in the text form of epoch.History.
	EpochsProperty = "korvet.epochs."
	// RangeProperty + partition, in a snapshot's summary: the first offset that it added and the one after the last.
	RangeProperty = "korvet.range."
	// TransactionalProperty is set once a transaction marker or an aborted record has been omitted.
	TransactionalProperty = "korvet.transactional"
)

// State is one version of a table.
type State struct {
	version *chain.Version
	Fence   int64           // the highest fencing token that has committed
	Ends    map[int32]int64 // by partition, the offset after the last one ever added
	// Starts holds the stored log starts. It lacks the logs that were never trimmed, or only by older versions of
	// korvet. Rows are removed by TableStart, which can be lower.
	Starts map[int32]int64
	// SeparateStarts holds the starts of the partitions that keep history, as they are stored. Use TableStart.
	SeparateStarts map[int32]int64
	// Erased holds the offsets below which consumers must be served from the table: see MarkChecked.
	Erased map[int32]int64
	// Epochs holds the leader epoch histories below the ends, for the partitions that have one stored.
	Epochs map[int32]epoch.History
	// Decoding says how records are read that do not describe themselves: see evolve.Follow.
	Decoding typedcolumns.Decoding
}

// Metadata returns the state's parsed metadata file.
func (s *State) Metadata() table.Metadata { return s.version.Metadata }

// ChainVersion returns the state's place in the table's metadata chain.
func (s *State) ChainVersion() *chain.Version { return s.version }

// Raw returns the contents of the state's metadata file. The caller must not modify them.
func (s *State) Raw() []byte { return s.version.Raw }

// Version returns the number of the state's metadata file.
func (s *State) Version() int64 { return s.version.Number }

// MetadataLocation returns the location of the state's metadata file.
func (s *State) MetadataLocation() string { return s.version.Location }

// Location returns the table's location, without a trailing slash.
func (s *State) Location() string { return strings.TrimRight(s.Metadata().Location(), "/") }

// Folders returns the folders that hold the table's rows, each with a trailing slash.
func (s *State) Folders() []string {
	return []string{s.Location() + "/", manifest.HiddenFolder(s.Location()) + "/"}
}

// Snapshot returns the ID of the current snapshot, or 0 if there is none.
func (s *State) Snapshot() int64 {
	if c := s.Metadata().CurrentSnapshot(); c != nil {
		return c.SnapshotID
	}
	return 0
}

// Property returns a table property, or "" if it is not set.
func (s *State) Property(name string) string { return s.Metadata().Properties()[name] }

// Transactional reports whether offsets without rows may be transaction markers or aborted records.
func (s *State) Transactional() bool {
	return s.Metadata().Properties()[TransactionalProperty] == "true"
}

// FencedProperties returns the property that makes a commit raise the table's fence. In a snapshot's summary, it marks
// the snapshot as korvet's own.
func FencedProperties(fence int64) iceberg.Properties {
	return iceberg.Properties{FenceProperty: strconv.FormatInt(fence, 10)}
}

// CheckFence returns ErrFenced if a worker with a higher fence has committed to the table.
func (s *State) CheckFence(fence int64) error {
	if s.Fence > fence {
		return fmt.Errorf("%w: %d above %d", ErrFenced, s.Fence, fence)
	}
	return nil
}

// ParseState reads korvet's progress from a version's table properties. It fails if one of them is malformed.
func ParseState(v *chain.Version) (*State, error) {
	s := &State{
		version: v, Ends: map[int32]int64{}, Starts: map[int32]int64{}, Erased: map[int32]int64{},
		Epochs: map[int32]epoch.History{}, SeparateStarts: map[int32]int64{},
	}
	for name, text := range v.Metadata.Properties() {
		if err := s.parseProperty(name, text); err != nil {
			return nil, fmt.Errorf("read %s: property %s: %w", v.Location, name, err)
		}
	}
	return s, nil
}

// parseProperty stores a property in the state if it is one of those that record progress.
func (s *State) parseProperty(name, text string) (err error) {
	if name == FenceProperty {
		s.Fence, err = strconv.ParseInt(text, 10, 64)
		return err
	}
	if name == DecodingProperty {
		return json.Unmarshal([]byte(text), &s.Decoding)
	}

	if offsets, of := s.offsetProperty(name); offsets != nil {
		p, err := strconv.ParseInt(of, 10, 32)
		if err != nil {
			return err
		}
		offsets[int32(p)], err = strconv.ParseInt(text, 10, 64)
		return err
	}

	marks := []string{
		columnsMark, HistoryMark, RunsMark, DecodingMark, PrefixMark, ValuesMark, autoMark, leftoversMark, commentsMark,
	}
	isMark := slices.Contains(marks, name)
	if of, ok := strings.CutPrefix(name, EpochsProperty); ok && !isMark {
		p, err := strconv.ParseInt(of, 10, 32)
		if err != nil {
			return err
		}
		s.Epochs[int32(p)], err = epoch.Parse(text)
		return err
	}
	return nil
}

// offsetProperty returns the map that holds a property with one offset per partition, and the partition's number as
// text. The map is nil for other properties.
func (s *State) offsetProperty(name string) (offsets map[int32]int64, partition string) {
	prefix := name[:strings.LastIndexByte(name, '.')+1]
	switch prefix {
	case EndProperty:
		offsets = s.Ends
	case StartProperty:
		offsets = s.Starts
	case TableStartProperty:
		offsets = s.SeparateStarts
	case ErasedProperty:
		offsets = s.Erased
	}
	return offsets, name[len(prefix):]
}

// Raised returns the properties that raise stored offsets to the wanted ones, but not above the partitions' ends.
func (s *State) Raised(prefix string, stored, wanted map[int32]int64) iceberg.Properties {
	properties := iceberg.Properties{}
	for p, offset := range wanted {
		offset = min(offset, s.Ends[p])
		if offset > stored[p] {
			properties[prefix+strconv.Itoa(int(p))] = strconv.FormatInt(offset, 10)
		}
	}
	return properties
}

// PartitionProperties returns the properties that say which records each partition has.
func (s *State) PartitionProperties() iceberg.Properties {
	properties := iceberg.Properties{}
	for name, value := range s.Metadata().Properties() {
		offsets, _ := s.offsetProperty(name)
		if offsets != nil || strings.HasPrefix(name, EpochsProperty) || strings.HasPrefix(name, progressProperty) {
			properties[name] = value
		}
	}

	if s.Compacted() {
		properties[HiddenProperty] = s.Property(HiddenProperty)
	}
	return properties
}

const (
	// PauseProperty is a time, in RFC 3339, until which merges leave the table to an engine. The catalog sets it when a
	// commit loses to a merge, and users may set it too. The next commit that adds a snapshot removes it.
	PauseProperty = "maintenance.merges-paused-until"
	// MaxUserPause bounds the pause that a user sets.
	MaxUserPause = 24 * time.Hour
)

// MergesPaused reports whether the table's files should be rewritten only if they give wrong query results.
func (s *State) MergesPaused(now time.Time) bool {
	until, err := time.Parse(time.RFC3339, s.Property(PauseProperty))
	return err == nil && now.Before(until) && until.Sub(now) <= MaxUserPause
}
