//go:build cgo

package compress

import (
	"fmt"
	"slices"

	"github.com/valyala/gozstd"
)

// zstdLevel is libzstd's default. Higher levels take twice the time to save a few percent.
const zstdLevel = 3

// nativeDictionary is libzstd's form of a dictionary. Its memory is freed when it is garbage collected.
type nativeDictionary struct {
	enc *gozstd.CDict
	dec *gozstd.DDict
}

// open loads the dictionary into libzstd and runs a round trip, because libzstd rejects a bad one only on first use.
func (d *Dictionary) open() (err error) {
	d.native.enc, err = gozstd.NewCDictLevel(d.blob, zstdLevel)
	if err != nil {
		return err
	}
	d.native.dec, err = gozstd.NewDDict(d.blob)
	if err != nil {
		return err
	}
	defer func() {
		if bad := recover(); bad != nil { // gozstd panics on an invalid dictionary
			err = fmt.Errorf("rejected by libzstd: %v", bad)
		}
	}()
	_, err = gozstd.DecompressDict(make([]byte, 0, 64),
		gozstd.CompressDict(make([]byte, 0, 64), []byte("probe"), d.native.enc), d.native.dec)
	return err
}

// zstdBound is ZSTD_COMPRESSBOUND: with that much room, libzstd writes a frame in place.
func zstdBound(content []byte) int { return len(content) + len(content)>>8 + 64 }

func appendZstd(dst, value []byte, d *Dictionary) []byte {
	dst = slices.Grow(dst, zstdBound(value))
	if d == nil {
		return gozstd.CompressLevel(dst, value, zstdLevel)
	}
	return gozstd.CompressDict(dst, value, d.native.enc)
}

// decodeSized appends a frame of known size to dst, whose spare capacity must be at least size+1.
func decodeSized(dst, frame []byte, size int, d *Dictionary) ([]byte, error) {
	buf := dst[: len(dst) : len(dst)+size+1]
	if d == nil {
		return gozstd.DecompressLimited(buf, frame, size+1)
	}
	return gozstd.DecompressDictLimited(buf, frame, d.native.dec, size+1)
}

func train(samples [][]byte, size int, _ uint32) ([]byte, error) {
	blob := gozstd.BuildDict(samples, size)
	if len(blob) == 0 {
		return nil, ErrUntrainable
	}
	return blob, nil
}
