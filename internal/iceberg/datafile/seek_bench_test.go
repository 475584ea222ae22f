package datafile

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/korvet-io/korvet/test/shopevents"
)

// eventFile returns a file of shop events with their typed columns.
func eventFile(b testing.TB, o Options, rows int) *memory {
	for i, kind := range []Kind{String, Timestamp, String, String, String, String, String, String, Long, Double} {
		o.Typed = append(o.Typed, Column{ID: 11 + i, Name: fmt.Sprint("c", i), Kind: kind})
	}
	text := func(s string) Cell { return Cell{Valid: true, Bytes: []byte(s)} }

	var out bytes.Buffer
	var row Row
	w := NewWriter(&out, 0, o)
	for e := range shopevents.Generate(rows) {
		row.Offset++
		row.Timestamp, row.AppendMs = e.Time.UnixMilli(), e.Time.Unix()/100
		row.Key, row.Value = []byte(e.Customer), e.AppendJSON(row.Value[:0])
		row.Cells = []Cell{
			text(e.ID), {Valid: true, Int: e.Time.UnixMicro()}, text(e.Customer), text(e.Country), text(e.Type),
			text(e.Session), text(e.Page), text(e.Agent), {Valid: true, Int: e.Quantity}, {Valid: true, Float: e.Amount},
		}
		if err := w.Write(&row); err != nil {
			b.Fatal(err)
		}
	}
	if _, err := w.Close(); err != nil {
		b.Fatal(err)
	}
	return &memory{data: out.Bytes()}
}

// BenchmarkConsumer reads a file with typed columns as the remote tier does from a bucket: one block for each seek, and
// the blocks of a row group together to catch up. An operation reads every block once.
func BenchmarkConsumer(b *testing.B) {
	for _, mebibytes := range []int{16, 48} {
		m := eventFile(b, Options{PageBytes: DefaultPageBytes, RowGroupBytes: mebibytes << 20}, 400_000)
		b.Run(fmt.Sprintf("%dMiB/seek", mebibytes), func(b *testing.B) { readEachBlock(b, m, false) })
		b.Run(fmt.Sprintf("%dMiB/catch-up", mebibytes), func(b *testing.B) { readEachBlock(b, m, true) })
	}
}

func readEachBlock(b *testing.B, m *memory, together bool) {
	f := open(b, m)
	blocks, err := f.Stretches(b.Context(), m, 256<<10, 1000)
	if err != nil {
		b.Fatal(err)
	}

	for b.Loop() {
		m.reads, m.bytes = 0, 0
		for left := blocks; len(left) > 0; {
			n := 1
			for together && n < len(left) && left[n].SameGroup(&left[0]) {
				n++
			}
			if err := f.ReadBlocks(b.Context(), m, left[:n], 8<<20, nil, func(*Block) bool { return true }); err != nil {
				b.Fatal(err)
			}
			left = left[n:]
		}
	}
	b.ReportMetric(float64(m.reads)/float64(len(blocks)), "requests/block")
	b.ReportMetric(float64(m.bytes)/float64(len(blocks))/1024, "KiB/block")
}
