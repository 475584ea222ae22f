package topiccopy

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// formatVersion is the version of the journal's format.
const formatVersion = 1

// Entry is one record of the journal. Exactly one of the pointers is set.
type Entry struct {
	Run     *Run       `json:"run,omitempty"`
	Begin   *Begin     `json:"begin,omitempty"`
	Target  *Created   `json:"target,omitempty"`
	Round   *Round     `json:"round,omitempty"`
	Cutover *Cutover   `json:"cutover,omitempty"`
	Group   *GroupDone `json:"group,omitempty"`
}

// Run records that a process has taken over the migration. The broker then rejects entries from earlier runs.
type Run struct {
	Producer int64     `json:"producer"` // the producer id of all appends
	Epoch    int16     `json:"epoch"`    // the producer epoch for the journal; the target always uses 0
	Nonce    string    `json:"nonce"`    // distinguishes two runs that took the same epoch
	At       time.Time `json:"at"`
}

// Begin records what is being migrated.
type Begin struct {
	Format     int     `json:"format"`
	Source     string  `json:"source"`
	SourceID   string  `json:"source_id"`
	Target     string  `json:"target"`
	Partitions int32   `json:"partitions"` // of the target
	Starts     []int64 `json:"starts"`     // log start offsets of the source, by partition
}

// Created records the target's topic id.
type Created struct {
	ID string `json:"id"`
}

// Round is the intent to append one batch each to some partitions of the target. It is stored before any is sent.
type Round struct {
	Slices []Slice `json:"slices"`
	Parts  []Part  `json:"parts"`
	// Replaces is set if an earlier round did not reach all its partitions and the source has since dropped some of its
	// records. The parts then hold the remaining ones.
	Replaces bool `json:"replaces,omitempty"`
}

// Slice is the range [From, To) of a source partition that a round covers.
type Slice struct {
	Partition int32    `json:"partition"`
	From      int64    `json:"from"`
	To        int64    `json:"to"`
	Records   []Placed `json:"records"`
}

// Placed lists, in order, the records of a slice that go to one target partition.
type Placed struct {
	Target  int32 `json:"target"`
	Offsets Runs  `json:"offsets"`
}

// Part is the batch for one target partition. It holds the slices' records in slice order.
type Part struct {
	Target int32 `json:"target"`
	Base   int64 `json:"base"` // the offset its first record gets
	Count  int64 `json:"count"`
}

// Cutover records that everything was copied, and both topics' end offsets at that time.
type Cutover struct {
	Source []int64   `json:"source"`
	Target []int64   `json:"target"`
	At     time.Time `json:"at"`
}

// GroupDone records that a group's offsets were translated.
type GroupDone struct {
	Name string `json:"name"`
}

// Piece maps records of one source partition to consecutive offsets of one target partition.
type Piece struct {
	Source, Target int32
	Offsets        Runs
	Base           int64 // target offset of the first record
}

// Pieces returns where each record of a round goes.
func (r *Round) Pieces() []Piece {
	next := map[int32]int64{}
	for _, p := range r.Parts {
		next[p.Target] = p.Base
	}
	var pieces []Piece
	for _, s := range r.Slices {
		for _, placed := range s.Records {
			pieces = append(pieces, Piece{
				Source: s.Partition, Target: placed.Target, Offsets: placed.Offsets, Base: next[placed.Target],
			})
			next[placed.Target] += placed.Offsets.Count()
		}
	}
	return pieces
}

// decodeEntry decodes and validates a journal record, which any client could have written.
func decodeEntry(text []byte) (Entry, error) {
	var e Entry
	if err := json.Unmarshal(text, &e); err != nil {
		return e, fmt.Errorf("decode entry: %w", err)
	}
	kinds := 0
	for _, set := range []bool{
		e.Run != nil, e.Begin != nil, e.Target != nil, e.Round != nil, e.Cutover != nil, e.Group != nil,
	} {
		if set {
			kinds++
		}
	}
	switch {
	case kinds != 1:
		return e, fmt.Errorf("decode entry: %d kinds in one", kinds)
	case e.Begin != nil && e.Begin.Format != formatVersion:
		return e, fmt.Errorf("decode entry: format %d, this version reads %d", e.Begin.Format, formatVersion)
	case e.Begin != nil && (len(e.Begin.Starts) == 0 || e.Begin.Partitions < 1):
		return e, errors.New("decode entry: a migration without partitions")
	case e.Round != nil:
		return e, e.Round.check()
	}
	return e, nil
}

// check checks that a round's slices and parts agree.
func (r *Round) check() error {
	counts := map[int32]int64{}
	for _, s := range r.Slices {
		if s.Partition < 0 || s.From < 0 || s.From > s.To {
			return fmt.Errorf("decode entry: slice %d-%d of partition %d", s.From, s.To, s.Partition)
		}
		for _, placed := range s.Records {
			if placed.Offsets.Count() == 0 || placed.Offsets.First() < s.From || placed.Offsets.Last() >= s.To {
				return fmt.Errorf("decode entry: records outside of slice %d-%d of partition %d", s.From, s.To,
					s.Partition)
			}
			counts[placed.Target] += placed.Offsets.Count()
		}
	}
	for _, p := range r.Parts {
		if p.Target < 0 || p.Base < 0 || p.Count < 1 || counts[p.Target] != p.Count {
			return fmt.Errorf("decode entry: %d records for partition %d, of which %d are named", p.Count, p.Target,
				counts[p.Target])
		}
		delete(counts, p.Target)
	}
	if len(counts) > 0 {
		return errors.New("decode entry: records for a partition without a batch")
	}
	return nil
}
