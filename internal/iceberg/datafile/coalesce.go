package datafile

import (
	"cmp"
	"slices"
)

// To save requests, a read may include unneeded bytes: up to the needed bytes / overreadDivisor, or minOverread if that
// is more.
const (
	overreadDivisor = 12
	minOverread     = 16 << 10
)

// coalesce merges sorted ranges across the narrowest gaps, none wider than maxGap, as far as the allowed overread goes.
func coalesce(list []span, maxGap int64) []span {
	var needed int64
	var gaps []int // each by the index of the range after it
	for i, s := range list {
		needed += s.to - s.from
		if i > 0 {
			gaps = append(gaps, i)
		}
	}
	width := func(i int) int64 { return max(list[i].from-list[i-1].to, 0) }
	slices.SortFunc(gaps, func(a, b int) int { return cmp.Compare(width(a), width(b)) })
	bridged := make([]bool, len(list))
	allowed := max(needed/overreadDivisor, minOverread)
	for _, i := range gaps {
		allowed -= width(i)
		bridged[i] = allowed >= 0 && width(i) <= maxGap
	}
	var merged []span
	for i, s := range list {
		if !bridged[i] {
			merged = append(merged, s)
		}
		last := &merged[len(merged)-1]
		last.to = max(last.to, s.to)
	}
	return merged
}
