package datafile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"github.com/andybalholm/brotli"
	"github.com/pierrec/lz4/v4"
)

func hadoopLZ4(t testing.TB, plain []byte, blockBytes, chunkBytes int) (out []byte) {
	for block := range slices.Chunk(plain, blockBytes) {
		out = binary.BigEndian.AppendUint32(out, uint32(len(block)))
		for chunk := range slices.Chunk(block, chunkBytes) {
			packed := make([]byte, lz4.CompressBlockBound(len(chunk)))
			n, err := lz4.CompressBlock(chunk, packed, nil)
			if err != nil {
				t.Fatal(err)
			}
			out = append(binary.BigEndian.AppendUint32(out, uint32(n)), packed[:n]...)
		}
	}
	return out
}

func TestBrotliAndHadoopLZ4PagesAreRead(t *testing.T) {
	plain := bytes.Repeat([]byte("Rome"), 1<<20)
	var packed bytes.Buffer
	w := brotli.NewWriter(&packed)
	if _, err := w.Write(plain); err != nil || w.Close() != nil {
		t.Fatal("compress:", err)
	}
	for name, c := range map[string]struct {
		codec int64
		page  []byte
	}{
		"brotli":              {codecBrotli, packed.Bytes()},
		"LZ4, several blocks": {codecLZ4, hadoopLZ4(t, plain, 70_000, 70_000)},
		"LZ4, several chunks": {codecLZ4, hadoopLZ4(t, plain, len(plain), 70_000)},
		"LZ4 without framing": {codecLZ4, hadoopLZ4(t, plain, len(plain), len(plain))[8:]},
	} {
		size := int64(len(plain))
		if got, err := decompress(c.codec, new([]byte), c.page, size); err != nil || !bytes.Equal(got, plain) {
			t.Errorf("%s: %d bytes, %v", name, len(got), err)
		}
		for _, wrong := range []int64{size - 1, size + 1} {
			if _, err := decompress(c.codec, new([]byte), c.page, wrong); !errors.Is(err, ErrCorrupt) {
				t.Errorf("%s with a wrong size: %v", name, err)
			}
		}
	}
}

func FuzzHadoopLZ4(f *testing.F) {
	f.Add(hadoopLZ4(f, make([]byte, 100), 60, 25))
	f.Fuzz(func(t *testing.T, data []byte) {
		readHadoopLZ4(make([]byte, 100), data)
		got := make([]byte, len(data))
		if !readHadoopLZ4(got, hadoopLZ4(t, data, 60, 25)) || !bytes.Equal(got, data) {
			t.Fatalf("%x was read as %x", data, got)
		}
	})
}
