package pagewriter

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"github.com/korvet-io/korvet/test/testseed"
)

// repeating has each physical type that can have a dictionary.
type repeating struct {
	Text  *string  `parquet:"text"`
	Small *int32   `parquet:"small"`
	Wide  *float64 `parquet:"wide"`
	List  []int64  `parquet:"list,list"`
}

// repeatingRow returns the nth distinct row. Texts of every length around that of a fingerprint differ only in their
// trailing zeros, and the first numbers only in their bits.
func repeatingRow(n int) repeating {
	text := strings.TrimPrefix(fmt.Sprint(n/20), "0") + strings.Repeat("\x00", n%20)
	wide := []float64{0, math.Copysign(0, -1), math.NaN(), float64(n)}[min(n, 3)]
	return repeating{&text, new(int32(-n)), &wide, []int64{int64(n), math.MinInt64}[:n%3]}
}

// writePages writes row groups of pages of rows, and checks that parquet-go reads the same values.
func writePages(t *testing.T, dictionaryBytes int, groups ...[][]repeating) *File {
	var out bytes.Buffer
	schema := parquet.SchemaOf(repeating{})
	f := New(&out, schema, Options{Codec: &parquet.Snappy})
	f.Columns[0].BoundsText = true
	for _, c := range f.Columns {
		c.DictionaryBytes = dictionaryBytes
	}

	var want []parquet.Row
	for _, pages := range groups {
		for _, rows := range pages {
			for _, row := range rows {
				want = append(want, schema.Deconstruct(nil, row))
				for _, v := range want[len(want)-1] {
					appendValue(f.Columns[v.Column()], v)
				}
			}
			for _, c := range f.Columns {
				must(t, c.EndPage())
			}
		}
		must(t, f.EndRowGroup())
	}
	_, err := f.Close()
	must(t, err)

	reader := parquet.NewReader(bytes.NewReader(out.Bytes()))
	got := make([]parquet.Row, 1)
	for i := range want {
		n, err := reader.ReadRows(got)
		if n != 1 || err != nil && err != io.EOF || !slices.EqualFunc(got[0], want[i], sameBits) {
			t.Fatalf("row %d is %+v (%v), want %+v", i, got[0], err, want[i])
		}
	}
	return f
}

func sameBits(a, b parquet.Value) bool {
	sameLevels := a.DefinitionLevel() == b.DefinitionLevel() && a.RepetitionLevel() == b.RepetitionLevel()
	return sameLevels && bytes.Equal(a.Bytes(), b.Bytes())
}

// pageOf returns rows that cycle through some distinct ones, or null rows if there are none.
func pageOf(rows, distinct int) []repeating {
	page := make([]repeating, rows)
	for i := 0; i < rows && distinct > 0; i++ {
		page[i] = repeatingRow(i % distinct)
	}
	return page
}

func TestAChunkHasADictionaryWhileValuesRepeat(t *testing.T) {
	const small, large = 100 * entryBytes, 1 << 20
	for name, c := range map[string]struct {
		maxBytes, indexedPages int
		pages                  [][]repeating
	}{
		"repeats":           {small, 3, [][]repeating{pageOf(100, 50), pageOf(9, 0), pageOf(1, 1)}},
		"one value":         {small, 1, [][]repeating{pageOf(100, 1)}},
		"few repeats":       {large, 0, [][]repeating{pageOf(100, 51), pageOf(100, 1)}},
		"few values":        {large, 0, [][]repeating{pageOf(minDictionaryValues-1, 1)}},
		"only nulls":        {large, 0, [][]repeating{pageOf(100, 0)}},
		"too large at once": {small, 0, [][]repeating{pageOf(1000, 100)}},
		"too large later":   {small, 1, [][]repeating{pageOf(100, 5), pageOf(1000, 100), pageOf(100, 5)}},
	} {
		meta := writePages(t, c.maxBytes, c.pages).Footer().RowGroups[0].Columns[0].MetaData
		pages := map[format.Encoding]int{}
		for _, counted := range meta.EncodingStats {
			pages[counted.Encoding] += int(counted.Count)
		}

		rightPages := pages[format.RLEDictionary] == c.indexedPages &&
			pages[format.DeltaLengthByteArray] == len(c.pages)-c.indexedPages
		if !rightPages || (meta.DictionaryPageOffset != 0) != (c.indexedPages > 0) {
			t.Errorf("%s: pages %v and a dictionary at %d, want %d pages of indexes",
				name, pages, meta.DictionaryPageOffset, c.indexedPages)
		}
	}
}

// Doris and Impala filter a chunk by its dictionary unless the footer counts a DATA_PAGE in another encoding.
func TestTheFooterCountsAFallbackAsDataPages(t *testing.T) {
	f := writePages(t, 100*entryBytes, [][]repeating{pageOf(100, 5), pageOf(1000, 100), pageOf(100, 5)})

	want := []format.PageEncodingStats{
		{PageType: format.DataPage, Encoding: format.RLEDictionary, Count: 1},
		{PageType: format.DataPage, Encoding: format.DeltaLengthByteArray, Count: 2},
		{PageType: format.DictionaryPage, Encoding: format.Plain, Count: 1},
	}
	if got := f.Footer().RowGroups[0].Columns[0].MetaData.EncodingStats; !slices.Equal(got, want) {
		t.Errorf("got the encoding statistics %+v, want %+v", got, want)
	}
}

func TestValuesAndTextBoundsOutlastAnyFallback(t *testing.T) {
	for seed := range testseed.Range(60) {
		r := rand.New(rand.NewPCG(seed, 0))
		groups := make([][][]repeating, 3)
		for g := range groups {
			for range 1 + r.IntN(4) {
				rows := pageOf(1+r.IntN(400), []int{0, 1, 3, 45, 150, 400}[r.IntN(6)])
				groups[g] = append(groups[g], rows[r.IntN(len(rows)):])
			}
		}

		f := writePages(t, 1+r.IntN(200*entryBytes), groups...)
		for g, pages := range groups {
			s := f.Footer().RowGroups[g].Columns[0].MetaData.Statistics
			checkTextBounds(t, s.MinValue, s.MaxValue, pages)
		}
		least, most := f.Columns[0].TextBounds()
		checkTextBounds(t, least, most, slices.Concat(groups...))
	}
}

func checkTextBounds(t *testing.T, least, most []byte, pages [][]repeating) {
	t.Helper()
	var texts []string
	for _, row := range slices.Concat(pages...) {
		if row.Text != nil {
			texts = append(texts, *row.Text)
		}
	}

	if (least == nil) != (len(texts) == 0) {
		t.Fatalf("%d texts have the lower bound %q", len(texts), least)
	}
	if least != nil && (string(least) != slices.Min(texts) || string(most) != slices.Max(texts)) {
		t.Fatalf("bounds %q and %q, want %q and %q", least, most, slices.Min(texts), slices.Max(texts))
	}
}

func TestAFooterHasNoBoundThatIsCut(t *testing.T) {
	long := strings.Repeat("z", MaxBoundBytes+5)
	f := writePages(t, 0, [][]repeating{{{Text: new("a")}, {Text: &long}}})
	if s := f.Footer().RowGroups[0].Columns[0].MetaData.Statistics; s.MinValue != nil || s.MaxValue != nil {
		t.Errorf("bounds %q and %q", s.MinValue, s.MaxValue)
	}
}

// Buffers pass from one file to the next, and an erased value must not come with them.
func TestADictionaryHasOnlyTheValuesOfItsChunk(t *testing.T) {
	for _, texts := range [][]string{{"erased"}, {"first", "second"}} {
		var out bytes.Buffer
		f := twoColumns(&out)
		f.Columns[1].DictionaryBytes = 1 << 20
		for _, text := range texts {
			for range 100 {
				f.Columns[0].Fixed(0, make([]byte, 16))
				f.Columns[1].Bytes(0, []byte(text))
			}
			must(t, f.EndRowGroup())
		}
		_, err := f.Close()
		must(t, err)

		for _, text := range []string{"erased", "first", "second"} {
			if n := bytes.Count(out.Bytes(), []byte(text)); n > 1 || (n == 1) != slices.Contains(texts, text) {
				t.Errorf("the file of %q has %q %d times", texts, text, n)
			}
		}
	}
}
