package redisstream

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

//go:embed scripts/aborts_trim.lua
var abortsTrimLua string

var abortsTrimScript = redisio.NewScript(guardLua + abortsTrimLua)

const (
	// abortsField is the registry field that holds the offset of the oldest marker in the abort index.
	abortsField = "aborts"
	// abortsPage is how many entries of the index are read at once.
	abortsPage = 512
)

// ErrNotLocal means that an offset is below the first one that Redis serves, so its aborts may be gone.
var ErrNotLocal = errors.New("offset is no longer in redis")

// Abort is an aborted transaction: the producer's transactional records from offset First up to the marker.
type Abort struct {
	ProducerID int64
	First      int64
	Marker     int64
	// Stable is the last stable offset after the marker. No later abort begins below it.
	Stable int64
}

func (a *Abort) text() string {
	return redisio.Decimal(a.ProducerID) + " " + redisio.Decimal(a.First) + " " + redisio.Decimal(a.Stable)
}

// parseAbort decodes an entry of the index, whose id begins with the marker's offset.
func parseAbort(entry resp.Value) (Abort, error) {
	if e := entry.Elems; len(e) == 2 && len(e[1].Elems) == 2 {
		var n [3]int64
		if id, err := ParseID(e[0].Str); err == nil && parseInts([]byte(e[1].Elems[1].Str), n[:]) {
			return Abort{ProducerID: n[0], First: n[1], Marker: int64(id.Ms), Stable: n[2]}, nil
		}
	}
	return Abort{}, fmt.Errorf("abort index: %w", ErrUnsupportedEntry)
}

// Aborts returns the aborted transactions that overlap the offsets [from, covered), in the order of their markers.
// covered equals end, unless there are very many aborts; it is always above from. end must not exceed the last stable
// offset. With ErrNotLocal, covered is the first offset that Redis serves.
//
// Records must be read after their aborts: the index is trimmed once the records are gone.
func (s *Store) Aborts(ctx context.Context, keys Keys, from, end int64) (list []Abort, covered int64, err error) {
	for next := from; ; {
		page, local, err := s.readAbortPage(ctx, keys, next, end)
		if err != nil || local > from {
			return nil, local, cmp.Or(err, ErrNotLocal)
		}
		for _, entry := range page {
			a, err := parseAbort(entry)
			if err != nil {
				return nil, from, err
			}
			next = a.Marker + 1
			if a.First < end {
				list = append(list, a)
			}
			if len(list) == abortsPage {
				end = min(end, next)
			}
			if a.Stable >= end {
				return list, end, nil
			}
		}
		if len(page) < abortsPage {
			return list, end, nil
		}
	}
}

// readAbortPage reads a page of the index, starting at a marker's offset, and then the first offset that Redis serves.
func (s *Store) readAbortPage(
	ctx context.Context, keys Keys, marker, end int64,
) (page []resp.Value, local int64, _ error) {
	request := rangeCommand(keys.Aborts(), redisio.Decimal(marker), "+", abortsPage)
	request = resp.AppendCommand(request, "EXISTS", keys.Aborts())
	request = resp.AppendCommand(request, "HMGET", keys.Segments, abortsField, "start", localField)
	var v [3]resp.Value
	if err := s.ReadAll(ctx, request, v[:]); err != nil {
		return nil, 0, fmt.Errorf("read abort index: %w", err)
	}
	if err := cmp.Or(v[0].Err(), v[1].Err(), v[2].Err()); err != nil || len(v[2].Elems) != 3 {
		return nil, 0, redisio.WrapError("read abort index", err)
	}
	var p redisio.NumberParser
	for _, start := range v[2].Elems[1:] {
		if !start.Null {
			local = max(local, int64(p.Uint(start)))
		}
	}
	// A marker at or after end may have been appended between these commands, so it does not prove a missing index.
	if oldest := v[2].Elems[0]; v[1].Int == 0 && !oldest.Null && int64(p.Uint(oldest)) < end {
		return nil, 0, fmt.Errorf("%w: the abort index %s is missing", ErrUnsupportedEntry, keys.Aborts())
	}
	return v[0].Elems, local, p.Err
}

// TrimAborts removes the aborts whose markers lie below an offset. Redis must no longer serve any of their records.
func (s *Store) TrimAborts(ctx context.Context, keys Keys, c Claim, below int64) error {
	args := []string{redisio.Decimal(below)}
	if _, _, err := s.RunGuarded(ctx, abortsTrimScript, keys, c, []string{keys.Aborts()}, args); err != nil {
		return fmt.Errorf("trim abort index: %w", err)
	}
	return nil
}

// AbortSet finds aborts by producer and offset.
type AbortSet map[int64][]Abort

// NewAbortSet indexes aborts that are in the order of their markers.
func NewAbortSet(list []Abort) AbortSet {
	set := AbortSet{}
	for _, a := range list {
		set[a.ProducerID] = append(set[a.ProducerID], a)
	}
	return set
}

// Find returns the abort that a producer's transactional record or marker belongs to.
func (s AbortSet) Find(producerID, offset int64) (Abort, bool) {
	list := s[producerID]
	i, _ := slices.BinarySearchFunc(list, offset, func(a Abort, o int64) int { return cmp.Compare(a.Marker, o) })
	if i == len(list) || list[i].First > offset {
		return Abort{}, false
	}
	return list[i], true
}
