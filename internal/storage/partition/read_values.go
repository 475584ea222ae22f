package partition

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/record/compress"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/stored"
)

// valueDecoder decompresses the values of record entries. Entries are decoded while their connection to Redis is held,
// so an unknown dictionary ends the scan. scanValues then fetches it and resumes.
type valueDecoder struct {
	stored.ValueDecoder
	storedBytes, plainBytes int     // total size of the entries so far, as stored and decompressed
	priorRatio              float64 // stored bytes per decompressed byte in earlier reads; 0 if unknown

	missing uint32 // id of the dictionary that must be fetched, or 0
	offset  int64  // offset of the record that needs it, or that is corrupt
	entry   redisstream.ID
	err     error // why that record's value cannot be decoded
}

func (d *valueDecoder) begin(v Values, limit int) {
	d.Reset()
	*d = valueDecoder{ValueDecoder: d.ValueDecoder}
	d.Codec, d.Limit = v.Codec, limit
}

// decode decompresses an entry's value and reports whether it succeeded. The value is valid until the next call.
func (d *valueDecoder) decode(e *redisstream.Entry) bool {
	if d.Codec == compress.None {
		return true
	}
	d.storedBytes += e.Size
	d.offset, d.entry = e.Record.Offset, e.ID
	value, missing, err := d.DecodeCached(e.Record.Value)
	if missing != 0 {
		d.missing = missing
		return false
	}
	if err != nil {
		d.err = fmt.Errorf("%w: offset %d: %w", ErrCorruptValue, d.offset, err)
		return false
	}
	e.Size += len(value) - len(e.Record.Value)
	e.Record.Value = value
	d.plainBytes += e.Size
	return true
}

// storedSize estimates the size in Redis of entries that decompress to the given size.
func (d *valueDecoder) storedSize(bytes int) int {
	if ratio := d.ratio(); ratio > 0 {
		return int(float64(bytes) * ratio)
	}
	return bytes
}

// ratio returns the stored bytes per decompressed byte, or 0 if that is unknown.
func (d *valueDecoder) ratio() float64 {
	if d.plainBytes == 0 {
		return d.priorRatio
	}
	return float64(d.storedBytes) / float64(d.plainBytes)
}

// loadDictionary fetches the dictionary that a decoder is missing.
func (r *logReader) loadDictionary(ctx context.Context, d *valueDecoder) error {
	err := d.Load(ctx, r.env.localStore, r.keys, d.missing)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, dictionary.ErrMissing) && r.belowLogStart(ctx, d.offset):
		return fmt.Errorf("%w: %d is now below the log start", ErrOffsetOutOfRange, d.offset)
	case errors.Is(err, dictionary.ErrMissing), errors.Is(err, dictionary.ErrUnusable):
		return fmt.Errorf("%w: offset %d: zstd dictionary %d: %w", ErrCorruptValue, d.offset, d.missing, err)
	}
	return readError(err)
}

// belowLogStart reports whether retention has removed an offset, and so possibly its dictionary, during the read.
func (r *logReader) belowLogStart(ctx context.Context, offset int64) bool {
	boundaries, err := r.env.localStore.ReadBoundaries(ctx, r.keys, r.topicID)
	return err == nil && offset < boundaries.LogStart
}

// reportCorrupt counts a value that cannot be decoded, and logs it once.
func (r *logReader) reportCorrupt(ctx context.Context, d *valueDecoder, err error) {
	r.env.observer.ValueCorrupt(r.ref)
	if r.lastCorrupt.Swap(d.offset+1) == d.offset+1 {
		return
	}
	stream := r.keys.Stream
	if registry, err := r.reload(ctx); err == nil { // it may have been sealed since it was read
		stream = registry.StreamOf(r.keys, d.offset)
	}
	r.logger.Error("a value cannot be decoded: consumers get CORRUPT_MESSAGE at this offset",
		"offset", d.offset, "stream", stream, "entry", d.entry.String(), "err", err)
}
