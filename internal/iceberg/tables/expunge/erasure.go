package expunge

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
)

// erasureProperty holds the latest Erasure as JSON. See docs/adr/erasure.md.
const erasureProperty = "korvet.erasure"

// ErrReplaced means that the table has another erasure by now.
var ErrReplaced = errors.New("another request has replaced the erasure")

// Stage is the step that an erasure has reached.
type Stage string

// The stages, in order.
const (
	StageRequested    Stage = "requested"    // no worker has begun
	StageDictionaries Stage = "dictionaries" // brokers are giving up the topic's zstd dictionaries
	StageRedis        Stage = "redis"        // the records are copied, and leave Redis
	StageFiles        Stage = "files"        // files with deleted rows are rewritten
	StageGrace        Stage = "grace"        // the history is cut, and running queries may finish
	StageDone         Stage = "done"
)

// Erasure is a request to remove the bytes of a table's deleted rows, with its progress. Times are in ms. Its cut is the
// commit that drops all earlier snapshots: see CutHistory.
//
// The command is often repeated for the same deletions, until nothing remains. Suppose that it runs at 10:00, reports an
// old object version in the bucket, and runs again at 11:00. The second erasure has its own RequestedMs, but inherits
// SinceMs, Unseen and FirstCut. It thus looks only for what is from before 10:00, and can find the bucket clean.
type Erasure struct {
	RequestedMs int64 `json:"requested"` // identifies the request
	// SinceMs is the time of the first of several requests for the same deletions. It is 0 once they are erased.
	SinceMs  int64 `json:"since,omitempty"`
	Sequence int64 `json:"sequence"`          // the table's last sequence number at the request
	GraceMs  int64 `json:"grace"`             // how long running queries may finish after the cut
	Trimmed  int64 `json:"trimmed,omitempty"` // Logs.Trimmed at the request
	// Unseen means that the topic had records that an engine's last DELETE cannot have seen, and may have missed.
	Unseen bool `json:"unseen,omitempty"`
	// Removals is a sum of offsets at the request, which rises whenever korvet may have removed rows. FirstCut is
	// inherited from earlier requests for the same deletions.
	Removals int64      `json:"removals,omitempty"`
	FirstCut ErasureCut `json:"first_cut,omitzero"`

	Stage   Stage  `json:"stage"`
	StageMs int64  `json:"stage_since,omitempty"`
	Waiting string `json:"waiting,omitempty"` // why the stage does not end

	Dictionary   uint32          `json:"dictionary,omitempty"`    // zstd dictionaries with a lower id must go
	Ends         map[int32]int64 `json:"ends,omitempty"`          // offsets below them must leave Redis
	FileSequence int64           `json:"file_sequence,omitempty"` // later files have no rows to erase
	CutMs        int64           `json:"cut,omitempty"`           // nor do objects written since, by the store's clock
	CutVersion   string          `json:"cut_version,omitempty"`   // the metadata file with which the history begins
	Refs         []string        `json:"refs,omitempty"`          // the tags and branches whose files outlasted the cut
	Rewritten    int             `json:"rewritten,omitempty"`     // files
	Deleted      int             `json:"deleted,omitempty"`       // objects
}

// ErasureOf returns the latest erasure. Its Stage is empty if there is none.
func ErasureOf(s *tables.State) (e Erasure) {
	if json.Unmarshal([]byte(s.Property(erasureProperty)), &e) != nil {
		return Erasure{}
	}
	return e
}

// Running reports whether a worker has work to do.
func (e *Erasure) Running() bool { return e.Stage != "" && e.Stage != StageDone }

// Properties returns the table property that stores the erasure, for ErasureOf to read.
func (e *Erasure) Properties() iceberg.Properties {
	text, _ := json.Marshal(e) // plain data cannot fail to encode
	return iceberg.Properties{erasureProperty: string(text)}
}

// copiedSinceEngine reports whether records were copied after an engine last read the table to change it.
func copiedSinceEngine(s *tables.State) bool {
	for _, n := range slices.Backward(s.Snapshots()) {
		if !n.Own {
			return n.Summary[tables.ReplayedProperty] != ""
		}
		if len(tables.Ranges(n.Summary)) > 0 {
			return true
		}
	}
	return false
}

// Steps are the changes that an erasure makes to a table. Any process may call Request and Close; the rest is for the
// storage worker.
type Steps struct{ Table *tables.Table }

// Logs describes a topic's partitions in Redis.
type Logs struct {
	Ends    map[int32]int64
	Trimmed int64 // the sum of the offsets below which DeleteRecords has removed records
}

// Request asks for an erasure, and returns it. It joins a running one with the same grace, unless an engine has
// committed or DeleteRecords has removed records since that began.
func (x Steps) Request(ctx context.Context, now time.Time, grace time.Duration, logs Logs) (e Erasure, err error) {
	err = x.Table.WithLatest(ctx, func(s *tables.State) error {
		if !s.AllowsCleanup() {
			return errNoCleanup
		}

		// After a newer deletion the stages must begin again, since those that are done have not seen it. Retention and
		// the updates of a compacted topic do not count here. They never stop, so each repeated command would restart
		// the erasure. The caller deals with updates once the erasure is done: see Covers.
		previous := ErasureOf(s)
		same := previous.Stage != "" && !s.MayHaveChangedSince(previous.Sequence)
		mayJoin := previous.Running() && previous.GraceMs == grace.Milliseconds() && previous.Trimmed == logs.Trimmed
		if same && mayJoin {
			e = previous
			return nil
		}

		e = Erasure{
			RequestedMs: max(now.UnixMilli(), previous.RequestedMs+1), GraceMs: grace.Milliseconds(),
			Sequence: s.Metadata().LastSequenceNumber(), Stage: StageRequested, Removals: removals(s, logs.Ends),
			Trimmed: logs.Trimmed,
		}

		// A repeated request keeps the first one's times. The command needs them to tell which old object versions in a
		// bucket may hold the rows, and the repetition must not make those look clean.
		if same {
			e.FirstCut = previous.FirstCut
		}
		if same && previous.SinceMs != 0 {
			e.SinceMs = previous.SinceMs
			e.Unseen = previous.Unseen
		} else {
			e.SinceMs = e.RequestedMs
			e.Unseen = (same && previous.Unseen) || copiedSinceEngine(s) || lacksRecords(s, logs.Ends)
		}

		_, err := x.Table.SetProperties(ctx, s, e.Properties())
		return err
	})
	if err != nil {
		return Erasure{}, fmt.Errorf("request an erasure: %w", err)
	}
	return e, nil
}

// lacksRecords reports whether a log ends above its partition in the table.
func lacksRecords(s *tables.State, logEnds map[int32]int64) bool {
	for p, end := range logEnds {
		if end > s.Ends[p] {
			return true
		}
	}
	return false
}

// Covers reports whether a finished erasure has done all that a request asked for, although that request may have
// joined it late. logEnds are the partitions' ends at the request, and s is a state in which the erasure is done.
//
// A record that was appended after the erasure had noted its ends matters in two cases. In a compacted topic it may have
// superseded a row, which is then still stored. And a search reads only the table, so that must have the record.
func (e *Erasure) Covers(s *tables.State, logEnds map[int32]int64, searches bool) bool {
	for p, end := range logEnds {
		appendedSince := end > e.Ends[p]
		unsearchable := searches && end > s.Ends[p]
		if appendedSince && (s.Compacted() || unsearchable) {
			return false
		}
	}
	return true
}

// Close records that nothing is left of an erasure's rows, so that the next request counts from its own time.
func (x Steps) Close(ctx context.Context, e Erasure) error {
	e.SinceMs = 0
	return x.Save(ctx, 0, &e, nil)
}

// Save stores an erasure's progress. If evict is not nil, it returns offsets to which tables.State.Erased is raised. A
// fence of 0 is not checked.
func (x Steps) Save(ctx context.Context, fence int64, e *Erasure, evict func(*tables.State) map[int32]int64) error {
	return x.whileCurrent(ctx, fence, e, func(s *tables.State) error {
		properties := e.Properties()
		if evict != nil {
			maps.Copy(properties, s.Raised(tables.ErasedProperty, s.Erased, evict(s)))
		}

		if len(properties) == 1 && properties[erasureProperty] == s.Property(erasureProperty) {
			return nil
		}
		_, err := x.Table.SetProperties(ctx, s, properties)
		return err
	})
}

// whileCurrent is Table.WithLatest, provided that the table still has this erasure.
func (x Steps) whileCurrent(ctx context.Context, fence int64, e *Erasure, do func(*tables.State) error) error {
	return x.Table.WithLatest(ctx, func(s *tables.State) error {
		if ErasureOf(s).RequestedMs != e.RequestedMs {
			return ErrReplaced
		}
		if fence != 0 {
			if err := s.CheckFence(fence); err != nil {
				return err
			}
		}
		return do(s)
	})
}
