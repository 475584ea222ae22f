package redisstream

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// Segment is a sealed segment's entry in the registry.
type Segment struct {
	Number  int64
	State   string // always "sealed"
	Base    int64  // first and last offset
	Last    int64
	FirstMs uint64 // append time of the first and last record
	LastMs  uint64
	// MaxTimestamp is the largest timestamp, and Bytes the stream's memory in Redis when last measured. -1 means
	// unknown.
	MaxTimestamp int64
	Bytes        int64
	// Referenced is the size of the batches in L0 objects that its entries refer to, plus at most inlineMark.
	Referenced int64
}

// Registry fields that hold the offset of DeleteRecords, the tiered end and the local start.
const (
	trimmedField = "trimmed"
	tieredField  = "tiered"
	localField   = "local"
)

// historyFromField is the field of the registry that holds PartitionStatus.HistoryFrom.
const historyFromField = "history-from"

// Epoch is one leader epoch and the offset it starts at.
type Epoch = epoch.Epoch

// ParseRegistry parses the reply to HGETALL of a registry. The result's other fields are not set.
func ParseRegistry(hash resp.Value) (PartitionStatus, error) {
	registry := PartitionStatus{Exists: true, LastSeq: BeforeFirst}
	err := registry.parseRegistry(hash)
	return registry, err
}

func (ps *PartitionStatus) parseRegistry(f resp.Value) error {
	var p redisio.NumberParser
	f.Pairs(func(field string, value resp.Value) {
		switch {
		case field == "start":
			ps.LogStart = int64(p.Uint(value))
		case field == trimmedField:
			ps.Trimmed = int64(p.Uint(value))
		case field == historyFromField:
			ps.HistoryFrom = int64(p.Uint(value))
		case field == localField:
			ps.LocalStart = int64(p.Uint(value))
		case field == tieredField:
			ps.TieredEnd = int64(p.Uint(value))
		case field == referencedField:
			ps.Referenced = int64(p.Uint(value))
		case field == abortsField:
			ps.OldestAbort = int64(p.Uint(value))
		case field == "open":
			ps.Open = int64(p.Uint(value))
		case strings.HasPrefix(field, "s:"):
			if seg, err := ParseSegment(field[2:], value.Str); err != nil {
				p.Err = err
			} else {
				ps.Segments = append(ps.Segments, seg)
			}
		default:
			ps.Compaction.parseField(field, value)
		}
	})
	slices.SortFunc(ps.Segments, func(a, b Segment) int { return cmp.Compare(a.Number, b.Number) })
	if p.Err != nil {
		return fmt.Errorf("read registry: %w", p.Err)
	}
	if n := len(ps.Segments); n > 0 && ps.Segments[n-1].Last >= EndOffset(ps.LastSeq) {
		ps.LastSeq = uint64(ps.Segments[n-1].Last)
	}
	ps.LocalStart = max(ps.LocalStart, ps.LogStart)
	if ps.LocalStart > EndOffset(ps.LastSeq) {
		ps.LastSeq = SeqBefore(ps.LocalStart)
	}
	return nil
}

// ParseSegment parses a segment's registry entry. Earlier versions wrote only the first five words.
func ParseSegment(number, text string) (Segment, error) {
	seg := Segment{MaxTimestamp: -1, Bytes: -1}
	n, err := strconv.ParseInt(number, 10, 64)
	if err != nil {
		return seg, fmt.Errorf("segment number %q: %w", number, err)
	}
	seg.Number = n
	words := strings.Fields(text)
	if len(words) < 5 {
		return seg, fmt.Errorf("segment %s %q: too few words", number, text)
	}
	seg.State = words[0]
	fields := [...]any{&seg.Base, &seg.Last, &seg.FirstMs, &seg.LastMs, &seg.MaxTimestamp, &seg.Bytes, &seg.Referenced}
	for i, word := range words[1:min(len(words), 1+len(fields))] {
		switch field := fields[i].(type) {
		case *int64:
			*field, err = strconv.ParseInt(word, 10, 64)
		case *uint64:
			*field, err = strconv.ParseUint(word, 10, 64)
		}
		if err != nil {
			return seg, fmt.Errorf("segment %s %q: %w", number, text, err)
		}
	}
	return seg, nil
}

func (ps *PartitionStatus) parseEpochs(f resp.Value) error {
	var p redisio.NumberParser
	f.Pairs(func(field string, value resp.Value) {
		if layout := slices.Index(layoutMarks[:], field); layout > 0 {
			ps.Layout = max(ps.Layout, record.Layout(layout))
			return
		}
		if field == compactedTierMark {
			ps.CompactedTier = true
			return
		}
		if field == tableHistoryMark {
			ps.TableHistory = true
			return
		}
		epoch, err := strconv.ParseInt(field, 10, 32)
		if err != nil {
			p.Err = fmt.Errorf("unknown mark %q: the partition needs a newer version of korvet", field)
		}
		ps.Epochs = append(ps.Epochs, Epoch{Epoch: int32(epoch), Start: EndOffset(p.Uint(value))})
	})
	slices.SortFunc(ps.Epochs, func(a, b Epoch) int { return cmp.Compare(a.Epoch, b.Epoch) })
	if p.Err != nil {
		return fmt.Errorf("read epochs: %w", p.Err)
	}
	return nil
}

// SegmentOf returns the index of the sealed segment that holds an offset, or of the next one if the offset is in a
// hole. It returns -1 if the offset is after all sealed segments.
func (ps *PartitionStatus) SegmentOf(offset int64) int {
	i, _ := slices.BinarySearchFunc(ps.Segments, offset, func(s Segment, o int64) int { return cmp.Compare(s.Last, o) })
	if i == len(ps.Segments) {
		return -1
	}
	return i
}

// SegmentsFrom returns the sealed segments that end at or after an offset.
func (ps *PartitionStatus) SegmentsFrom(offset int64) []Segment {
	i := ps.SegmentOf(offset)
	if i < 0 {
		return nil
	}
	return ps.Segments[i:]
}

// StreamOf returns the key of the stream that holds an offset.
func (ps *PartitionStatus) StreamOf(keys Keys, offset int64) string {
	if i := ps.SegmentOf(offset); i >= 0 {
		return keys.Segment(ps.Segments[i].Number)
	}
	return keys.Stream
}

// Streams returns the keys of the partition's streams, oldest first.
func (ps *PartitionStatus) Streams(keys Keys) []string {
	streams := make([]string, 0, len(ps.Segments)+1)
	for _, s := range ps.Segments {
		streams = append(streams, keys.Segment(s.Number))
	}
	return append(streams, keys.Stream)
}

// ReadRegistry reads the segment registry and the leader epochs. The result's other fields are not set.
func ReadRegistry(c redisio.Conn, keys Keys, done func(PartitionStatus, error)) {
	request := resp.AppendCommand(nil, "HGETALL", keys.Segments)
	request = resp.AppendCommand(request, "HGETALL", keys.Epochs)
	redisio.CallPipeline(c, request, 2, func(replies []resp.Value, err error) {
		registry := PartitionStatus{Exists: true, LastSeq: BeforeFirst}
		if err == nil {
			err = registry.parseRegistry(replies[0])
		}
		if err == nil {
			err = registry.parseEpochs(replies[1])
		}
		if err != nil {
			err = fmt.Errorf("read registry: %w", err)
		}
		done(registry, err)
	})
}
