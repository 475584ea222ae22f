package datafile

import (
	"context"
	"fmt"
	"math"
)

// Stretch is the unit in which a file is read and cached: consecutive whole pages of one row group.
type Stretch struct {
	group    int
	from, to int64 // rows, relative to the row group
	// Least and Most bound the stretch's offsets. MostTimestamp and MostAppend are upper bounds of its times, in ms.
	// Without statistics, the bounds are math.MinInt64 and math.MaxInt64.
	Least, Most, MostTimestamp, MostAppend int64
	// Bytes is the stretch's approximate size in the file.
	Bytes int64
	// Row is the file position of the first row, and Rows the number of rows.
	Row, Rows int64
	// sources are the stretches that a window takes its rows from; see Windows.
	sources []Stretch
}

// IsWindow reports whether the stretch comes from Windows, and so is not a range of pages.
func (s *Stretch) IsWindow() bool { return s.sources != nil }

// SameGroup reports whether two stretches are in the same row group, so that they can be read together.
func (s *Stretch) SameGroup(o *Stretch) bool { return s.group == o.group }

// maxStretchPages limits a stretch's pages of the largest column, because their compressed size does not predict their
// decoded size.
const maxStretchPages = 8

// Stretches divides the file into stretches. Each ends after about the given bytes of the largest column or the given
// rows, whichever comes first, and has at least one page. The first call scans a file that has no page index.
func (f *File) Stretches(ctx context.Context, src Source, bytes, rows int64) ([]Stretch, error) {
	var list []Stretch
	for i, g := range f.groups {
		if err := g.findPages(ctx, src); err != nil {
			return nil, fmt.Errorf("read data file: row group %d: %w", i, err)
		}
		pages := g.largest.pages
		for at := 0; at < len(pages); {
			s := Stretch{group: i, from: pages[at].row, to: g.rows, Row: g.first + pages[at].row}
			for size, most := int64(0), at+maxStretchPages; at < min(len(pages), most) && size < bytes &&
				pages[at].row-s.from < rows; at++ {
				size += pages[at].end - pages[at].start
			}
			if at < len(pages) {
				s.to = pages[at].row
			}
			if s.to <= s.from {
				continue
			}
			s.Rows = s.to - s.from
			for _, leaf := range []int{keyColumn, valueColumn, headerKeyColumn, headerValueColumn} {
				if k := g.chunks[leaf]; k != nil {
					s.Bytes += k.pages[pageOf(k.pages, s.to-1)].end - k.pages[pageOf(k.pages, s.from)].start
				}
			}
			s.Least, s.Most = g.bounds(offsetColumn, s.from, s.to)
			s.MostTimestamp, s.MostAppend = g.maxTime(timestampColumn, &s), g.maxTime(appendTimeColumn, &s)
			list = append(list, s)
		}
	}
	return list, nil
}

// CompressionRatio estimates how many bytes a byte of the file becomes when it is decoded; at least 1.
func (f *File) CompressionRatio() float64 {
	stored, uncompressed := 1.0, 0.0
	for _, g := range f.groups {
		stored += float64(g.largest.end - g.largest.start)
		uncompressed += float64(g.largest.uncompressed)
	}
	return max(1, uncompressed/stored)
}

// bounds returns the lower and upper bound of a column's values in the rows [from, to).
func (g *group) bounds(leaf int, from, to int64) (least, most int64) {
	pages := g.chunks[leaf].pages
	least, most = math.MaxInt64, math.MinInt64
	for _, p := range pages[pageOf(pages, from) : pageOf(pages, to-1)+1] {
		least, most = min(least, p.least), max(most, p.most)
	}
	return least, most
}

// maxTime returns the upper bound of a time column in a stretch, in ms.
func (g *group) maxTime(leaf int, s *Stretch) int64 {
	_, most := g.bounds(leaf, s.from, s.to)
	if most == math.MaxInt64 {
		return most
	}
	return Millis(most)
}

// ReadBlocks reads consecutive stretches of one row group in one fetch. It passes each to sink as soon as it is
// decoded, until sink returns false. turns limits concurrent decoding.
func (f *File) ReadBlocks(
	ctx context.Context, src Source, list []Stretch, gap int64, turns *Turns, sink func(*Block) bool,
) error {
	if len(list) == 0 {
		return nil
	}
	if list[0].IsWindow() {
		b, err := f.readWindow(ctx, src, &list[0], gap, turns)
		if err == nil {
			sink(b)
		}
		return err
	}
	group := f.groups[list[0].group]
	from, to := list[0].from, list[len(list)-1].to
	parts, err := fetch(ctx, src, coalesce(group.ranges(from, to), gap), 0)
	if err != nil {
		return fmt.Errorf("read data file: %w", err)
	}
	var rows *rows
	turns.Do(func() { rows, err = newRows(group, parts, from, to) })
	if err != nil {
		return err
	}
	defer rows.close()
	for _, s := range list {
		var b *Block
		turns.Do(func() { b, err = rows.block(s.Row, int(s.Rows)) })
		if err != nil {
			return fmt.Errorf("read data file: %w", err)
		}
		if !sink(b) {
			break
		}
	}
	recycle(parts)
	return nil
}
