package compress

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

var codecs = []Codec{None, Gzip, Snappy, LZ4, Zstd}

// event returns the n-th of a series of similarly structured values.
func event(n int) []byte {
	return fmt.Appendf(nil,
		`{"order":%d,"customer":"customer-%05d","status":"shipped","total":%d.%02d,"note":"thank you for your order"}`,
		1_000_000+n, n*7919%10_000, n%500, n%100)
}

// noise returns n incompressible bytes.
func noise(n int) []byte {
	r := rand.New(rand.NewPCG(1, uint64(n)))
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return b
}

func dictionary(t testing.TB, id uint32) *Dictionary {
	t.Helper()
	var values [][]byte
	for i := range 500 {
		values = append(values, event(i))
	}
	blob, err := Train(values, 8<<10, id)
	if err != nil {
		t.Fatal(err)
	}
	d, err := NewDictionary(blob)
	if err != nil {
		t.Fatal(err)
	}
	if d.ID() != id {
		t.Fatalf("the id is %d, want %d", d.ID(), id)
	}
	return d
}

func values() [][]byte {
	return [][]byte{
		{}, {0}, []byte("x"), event(7), bytes.Repeat([]byte("ab"), 300_000), noise(1), noise(300), noise(70_000),
		bytes.Repeat(event(1), 3000),
	}
}

func TestRoundTripAppendsToDst(t *testing.T) {
	d := dictionary(t, 7)
	for _, c := range codecs {
		for _, with := range []*Dictionary{nil, d} {
			for _, v := range values() {
				frame := c.Append([]byte("before"), v, with)
				got, err := c.Decode([]byte("head"), frame[len("before"):], len(v), with)
				if err != nil || string(got) != "head"+string(v) || !bytes.HasPrefix(frame, []byte("before")) {
					t.Fatalf("%s, %d bytes: %d bytes come back, %v", c, len(v), len(got), err)
				}
			}
		}
	}
}

func TestAnEmptyValueIsAnEmptyFrame(t *testing.T) {
	for _, c := range codecs {
		if got := c.Append(nil, []byte{}, nil); len(got) != 0 {
			t.Errorf("%s: %x", c, got)
		}
	}
}

func TestIncompressibleValueGrowsByAFewBytes(t *testing.T) {
	maxOverhead := map[Codec]int{None: 0, Gzip: 25, Snappy: 18, LZ4: 19, Zstd: 16}
	d := dictionary(t, 200)
	for _, c := range codecs {
		for _, n := range []int{16, 300, 4000, 60_000} {
			for _, with := range []*Dictionary{nil, d} {
				if overhead := len(c.Append(nil, noise(n), with)) - n; overhead > maxOverhead[c] {
					t.Errorf("%s: %d bytes become %d more, want at most %d", c, n, overhead, maxOverhead[c])
				}
			}
		}
	}
}

func TestZstdFrameHasSizeDictionaryIDAndChecksum(t *testing.T) {
	for _, d := range []*Dictionary{nil, dictionary(t, 3), dictionary(t, 300)} {
		for _, v := range values()[1:] {
			var h zstd.Header
			if err := h.Decode(Zstd.Append(nil, v, d)); err != nil {
				t.Fatal(err)
			}
			want := uint32(0)
			if d != nil {
				want = d.ID()
			}
			if h.DictionaryID != want || !h.HasFCS || h.FrameContentSize != uint64(len(v)) || !h.HasCheckSum {
				t.Errorf("%d bytes: %+v", len(v), h)
			}
			if len(v) <= zstdWindow && !h.SingleSegment {
				t.Errorf("%d bytes are not one segment", len(v))
			}
		}
	}
}

func TestADictionaryMakesSmallValuesMuchSmaller(t *testing.T) {
	d := dictionary(t, 1)
	plain, with := 0, 0
	for i := range 200 {
		plain += len(Zstd.Append(nil, event(10_000+i), nil))
		with += len(Zstd.Append(nil, event(10_000+i), d))
	}
	if with > plain/2 {
		t.Errorf("%d bytes with the dictionary, %d without", with, plain)
	}
}

func TestDecodeReportsTheMissingDictionary(t *testing.T) {
	one, two := dictionary(t, 1), dictionary(t, 2)
	frame := Zstd.Append(nil, event(1), two)
	for _, d := range []*Dictionary{nil, one} {
		_, err := Zstd.Decode(nil, frame, 1000, d)
		var unknown *UnknownDictionaryError
		if !errors.As(err, &unknown) || unknown.ID != 2 {
			t.Errorf("the error is %v", err)
		}
	}
	var header zstd.Header
	if err := header.Decode(frame); header.DictionaryID != 2 || err != nil {
		t.Errorf("the frame names %d, %v", header.DictionaryID, err)
	}
	if size, err := FrameSize(frame); size != len(event(1)) || err != nil {
		t.Errorf("the frame says that it holds %d bytes, %v", size, err)
	}
	if got, err := Zstd.Decode(nil, Zstd.Append(nil, event(1), nil), 1000, one); err != nil ||
		!bytes.Equal(got, event(1)) {
		t.Errorf("a frame without a dictionary: %q, %v", got, err)
	}
}

func TestDecodeEnforcesLimit(t *testing.T) {
	d := dictionary(t, 1)
	for _, c := range codecs {
		for _, v := range values()[3:] {
			got, err := c.Decode([]byte("head"), c.Append(nil, v, d), len(v)-1, d)
			if !errors.Is(err, ErrTooLong) || string(got) != "head" {
				t.Errorf("%s, %d bytes: %d bytes, %v", c, len(v), len(got), err)
			}
		}
	}
}

func TestADamagedFrameIsAnError(t *testing.T) {
	d := dictionary(t, 1)
	for _, c := range []Codec{Gzip, Snappy, LZ4, Zstd} {
		frame := c.Append(nil, bytes.Repeat(event(1), 5), d)
		for _, bad := range [][]byte{
			frame[:len(frame)/2], frame[:len(frame)-1], []byte("plain text, not a frame"),
			append(bytes.Clone(frame), "tail"...),
		} {
			if got, err := c.Decode(nil, bad, 1<<20, d); !errors.Is(err, ErrCorrupt) || len(got) > 0 {
				t.Errorf("%s: %q is %q, %v", c, bad, got, err)
			}
		}
	}
}

func TestFrameWithoutContentSizeIsDecoded(t *testing.T) {
	d := dictionary(t, 9)
	var made bytes.Buffer
	w, err := zstd.NewWriter(&made, zstd.WithEncoderDict(d.Blob()))
	if err != nil {
		t.Fatal(err)
	}
	want := bytes.Repeat(event(3), 50)
	for half := range bytes.SplitSeq(want, []byte("\n")) {
		if _, err := w.Write(half); err != nil {
			t.Fatal(err)
		}
		if err := w.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if got, err := Zstd.Decode(nil, made.Bytes(), len(want), d); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	if _, err := Zstd.Decode(nil, made.Bytes(), len(want)-1, d); !errors.Is(err, ErrTooLong) {
		t.Errorf("beyond the limit: %v", err)
	}
}

func TestTrainRejectsTooFewSamples(t *testing.T) {
	same := make([][]byte, 5)
	for i := range same {
		same[i] = []byte("x")
	}
	for _, values := range [][][]byte{nil, same, {{}, {}, {}}} {
		if _, err := Train(values, 32<<10, 1); !errors.Is(err, ErrUntrainable) {
			t.Errorf("%d values: %v", len(values), err)
		}
	}
}

func TestNewDictionaryRejectsInvalidBlobs(t *testing.T) {
	good := dictionary(t, 1).Blob()
	noID := bytes.Clone(good)
	copy(noID[4:8], []byte{0, 0, 0, 0})
	for _, blob := range [][]byte{nil, []byte("short"), []byte(strings.Repeat("text", 100)), noID, good[:40]} {
		if _, err := NewDictionary(blob); err == nil {
			t.Errorf("a blob of %d bytes was accepted", len(blob))
		}
	}
}

func TestCodecsHaveTheNamesOfTheSetting(t *testing.T) {
	for _, c := range codecs {
		if got, err := Parse(c.String()); got != c || err != nil {
			t.Errorf("%s is %v, %v", c, got, err)
		}
	}
	if _, err := Parse("brotli"); err == nil {
		t.Error("an unknown name was accepted")
	}
}

func TestNoFlippedBitChangesAValue(t *testing.T) {
	d := dictionary(t, 1)
	for _, c := range []Codec{Gzip, Snappy, LZ4, Zstd} {
		for _, value := range [][]byte{event(1), noise(40)} {
			frame := c.Append(nil, value, d)
			for bit := range 8 * len(frame) {
				damaged := bytes.Clone(frame)
				damaged[bit/8] ^= 1 << (bit % 8)
				if got, err := c.Decode(nil, damaged, 1<<20, d); err == nil && !bytes.Equal(got, value) {
					t.Errorf("%s with bit %d flipped is %q", c, bit, got)
				}
			}
		}
	}
}

func TestOtherDecodersAcceptTheChecksums(t *testing.T) {
	for _, c := range []Codec{LZ4, Zstd} {
		for _, value := range values()[1:] {
			r, err := c.newReader(bytes.NewReader(c.Append(nil, value, nil)), nil)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, value) {
				t.Errorf("%s: %d bytes become %d, %v", c, len(value), len(got), err)
			}
		}
	}
}

func TestFramesWithoutAChecksumAreDecoded(t *testing.T) {
	value := event(1)
	for c, frame := range map[Codec][]byte{
		LZ4: AppendLZ4(nil, value, new(lz4.Compressor)), Zstd: appendZstd(nil, value, nil),
	} {
		if got, err := c.Decode(nil, frame, 1<<20, nil); err != nil || !bytes.Equal(got, value) {
			t.Errorf("%s: %q, %v", c, got, err)
		}
	}
}
