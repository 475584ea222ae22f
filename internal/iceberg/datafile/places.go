package datafile

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

// placesWindow is the most positions whose offsets and times are in memory at a time.
const placesWindow = 1 << 18

// PlacesAt returns the offsets and times of the rows at some positions, which must be ascending. It reads no other
// columns.
func (f *File) PlacesAt(ctx context.Context, src Source, positions []int64) ([]Place, error) {
	places := make([]Place, 0, len(positions))
	for len(positions) > 0 {
		first := positions[0]
		if first < 0 || first >= f.rows {
			return nil, fmt.Errorf("read times: %w: no row %d among %d", ErrCorrupt, first, f.rows)
		}

		g := f.groups[f.groupOf(first)]
		if err := g.findPages(ctx, src); err != nil {
			return nil, fmt.Errorf("read times: %w", err)
		}

		inWindow, _ := slices.BinarySearch(positions, min(first+placesWindow, g.first+g.rows))
		err := g.eachPlace(ctx, src, first, positions[inWindow-1]+1, func(p Place) bool {
			if p.Position == positions[0] {
				places = append(places, p)
				positions = positions[1:]
			}
			return true
		})
		if err != nil {
			return nil, fmt.Errorf("read times: %w", err)
		}
	}
	return places, nil
}

// eachPlace calls do for the file positions [from, to), until it returns false.
func (g *group) eachPlace(ctx context.Context, src Source, from, to int64, do func(Place) bool) error {
	var list []span
	for _, i := range []int{offsetColumn, timestampColumn, appendTimeColumn} {
		list = g.chunks[i].spans(list, from-g.first, to-g.first)
	}
	slices.SortFunc(list, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	parts, err := fetch(ctx, src, list, scanBytes)
	if err != nil {
		return err
	}
	defer recycle(parts)

	var columns [3]column
	for i := range columns {
		if err := columns[i].begin(g.chunks[offsetColumn+i], parts, from-g.first, to-g.first); err != nil {
			return err
		}
	}

	for at := from; at < to; at++ {
		var v [3]int64
		for i := range columns {
			if err := columns[i].ready(); err != nil {
				return err
			}
			v[i] = columns[i].int()
		}
		if !do(Place{Offset: v[0], Position: at, Timestamp: Millis(v[1]), AppendMs: Millis(v[2])}) {
			break
		}
	}
	return nil
}
