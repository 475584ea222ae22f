package datafile

import (
	"context"
	"fmt"
	"math"
)

const (
	// maxOverlap is how many stretches may share an offset, on average, for a reader to merge them in memory.
	maxOverlap = 4
	maxWindows = 1 << 16
	// sampledStretches is about how many stretches are decoded to estimate the size of a row.
	sampledStretches = 4
	// windowReadBytes is about how much of the file a window reads at once.
	windowReadBytes = 4 << 20
)

// Windows replaces the stretches of a large unsorted file, which a reader would have to hold all at once, by
// consecutive offset ranges. Each decodes to about the given bytes and costs one pass over the file. For other files it
// returns the stretches unchanged.
func (f *File) Windows(ctx context.Context, src Source, stretches []Stretch, bytes int64) ([]Stretch, error) {
	whole := Stretch{
		Least: math.MaxInt64, MostTimestamp: math.MinInt64, MostAppend: math.MinInt64, Bytes: bytes, sources: stretches,
	}
	covered := 0.0
	for _, s := range stretches {
		whole.Least, whole.Most = min(whole.Least, s.Least), max(whole.Most, s.Most)
		whole.MostTimestamp, whole.MostAppend = max(whole.MostTimestamp, s.MostTimestamp), max(whole.MostAppend,
			s.MostAppend)
		covered += float64(s.Most - s.Least)
	}
	span := whole.Most - whole.Least
	if whole.Least < 0 || span <= 0 || covered <= maxOverlap*float64(span) {
		return stretches, nil
	}
	rowBytes := int64(1)
	for i := 0; i < len(stretches); i += 1 + len(stretches)/sampledStretches {
		if err := f.ReadBlocks(ctx, src, stretches[i:i+1], scanBytes, nil, func(b *Block) bool {
			size := totalLength(b.keys.places) + totalLength(b.values.places) + totalLength(b.headers.places)
			rowBytes = max(rowBytes, windowRowOverhead+int64(size/b.Len()))
			return true
		}); err != nil {
			return nil, err
		}
	}
	// The width ignores gaps in the offsets, so files that share a range also share the bytes.
	width := max(bytes/rowBytes, span/maxWindows+1)
	windows := make([]Stretch, span/width+1)
	for i := range windows {
		w := whole
		w.group, w.Least = -1-i, whole.Least+int64(i)*width // no two are read together
		w.Most = w.Least + min(width-1, whole.Most-w.Least)
		windows[i] = w
	}
	return windows, nil
}

// windowRowOverhead is a block's memory per row apart from its bytes: four numbers and three value ranges.
const windowRowOverhead = 7 * 8

// readWindow collects the rows of a window from the stretches that may have some.
func (f *File) readWindow(ctx context.Context, src Source, w *Stretch, gap int64, turns *Turns) (*Block, error) {
	window := new(Block)
	overlaps := func(s *Stretch) bool { return s.Most >= w.Least && s.Least <= w.Most }
	for left := w.sources; len(left) > 0; {
		n := 0
		for bytes := int64(0); n < len(left) && bytes < windowReadBytes && overlaps(&left[n]) &&
			left[n].SameGroup(&left[0]); n++ {
			bytes += left[n].Bytes
		}
		if err := f.ReadBlocks(ctx, src, left[:n], gap, turns, func(b *Block) bool {
			for k, offset := range b.Offsets {
				if offset >= w.Least && offset <= w.Most {
					window.appendRow(b, k)
				}
			}
			b.Free()
			return window.Weight() <= maxPageBytes
		}); err != nil {
			return nil, err
		}
		if window.Weight() > maxPageBytes {
			return nil, fmt.Errorf("%w: offsets %d to %d of an unsorted file take more than %d bytes",
				ErrCorrupt, w.Least, w.Most, maxPageBytes)
		}
		left = left[max(n, 1):]
	}
	return window, nil
}

func (b *Block) appendRow(from *Block, k int) {
	b.Offsets, b.positions = append(b.Offsets, from.Offsets[k]), append(b.positions, from.Position(k))
	b.Timestamps, b.AppendMs = append(b.Timestamps, from.Timestamps[k]), append(b.AppendMs, from.AppendMs[k])
	b.keys.add(from.keys.at(k))
	b.values.add(from.values.at(k))
	b.headers.add(from.headers.at(k))
}

// add appends a copy of a value; nil is null.
func (c *cells) add(value []byte) {
	if value == nil {
		c.places = append(c.places, null)
		return
	}
	if c.data == nil {
		c.data = []byte{} // empty values are not null
	}
	at := len(c.data)
	c.data = append(c.data, value...)
	c.places, c.memory = append(c.places, valueRange{uint32(at), uint32(len(c.data))}), c.data
}
