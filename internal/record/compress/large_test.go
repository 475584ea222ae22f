package compress

import (
	"bytes"
	"errors"
	"runtime"
	"testing"

	"github.com/klauspost/compress/zstd"
)

func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestALargeValueIsMeasuredBeforeItTakesMemory(t *testing.T) {
	value := bytes.Repeat([]byte("0123456789abcdef"), 4*largeValue/16)
	check := func(t *testing.T, c Codec, frame []byte) {
		got, err := c.Decode([]byte("head"), frame, len(value), nil)
		if err != nil || string(got[:4]) != "head" || !bytes.Equal(got[4:], value) {
			t.Errorf("at the limit: %d bytes, %v", len(got), err)
		}

		buf := make([]byte, 0, largeValue+lz4Block)
		allocated := allocatedBy(func() { _, err = c.Decode(buf, frame, len(value)-1, nil) })
		if !errors.Is(err, ErrTooLong) || allocated > largeValue {
			t.Errorf("above the limit: %d bytes allocated, %v", allocated, err)
		}

		if _, err := c.Decode(buf, frame[:len(frame)-1], len(value), nil); c != None && !errors.Is(err, ErrCorrupt) {
			t.Errorf("without its last byte: %v", err)
		}
	}

	for _, c := range codecs {
		t.Run(c.String(), func(t *testing.T) { check(t, c, c.Append(nil, value, nil)) })
	}
	t.Run("zstd without a content size", func(t *testing.T) {
		var frame bytes.Buffer
		w, err := zstd.NewWriter(&frame, zstd.WithWindowSize(1<<20))
		if err != nil {
			t.Fatal(err)
		}
		_, err = w.Write(value)
		if err := errors.Join(err, w.Close()); err != nil {
			t.Fatal(err)
		}
		check(t, Zstd, frame.Bytes())
	})
}
