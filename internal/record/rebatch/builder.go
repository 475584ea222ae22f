package rebatch

import (
	"math"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// MaxBytes bounds a rebuilt batch before compression, unless it has a single record.
const MaxBytes = 256 << 10

// Opener checks a batch and decompresses it, as batch.OpenForeign does.
type Opener func(raw []byte) (*batch.Batch, error)

// Align returns committed batches in a form that batch.ParseCopied accepts, and counts their records. Batches pass
// unchanged unless they have gaps or begin below an offset, or all is set.
func Align(batches []byte, from int64, all bool, open Opener) (_ []byte, records int64, _ error) {
	var out Builder
	unchanged := 0 // leading bytes
	for rest := batches; len(rest) > 0; {
		h, _ := batch.Peek(rest)
		raw := rest[:h.Size]
		rest = rest[h.Size:]

		if all || h.BaseOffset < from || h.Span() != int64(h.Count) {
			if out.batches == nil {
				out.batches = append(make([]byte, 0, len(batches)), batches[:unchanged]...)
			}
			opened, err := open(raw)
			if err != nil {
				return nil, 0, err
			}
			records += out.putAll(opened, from)
			opened.Release()
			continue
		}

		records += int64(h.Count)
		if out.batches == nil {
			unchanged += h.Size
		} else {
			out.Keep(raw)
		}
	}

	if out.batches == nil {
		return batches, records, nil
	}
	return out.Finish(), records, nil
}

// Builder writes records to batches that begin and end with a record. Its callers finish the open batch where one of
// the source's ends: the batch layout serves batches whole, and a fetch must begin no earlier than at the source.
type Builder struct {
	batches []byte
	builder batch.Builder
	open    bool
	base    int64 // of the open batch
}

// Put adds a record. The codec applies if that begins a new batch.
func (b *Builder) Put(r *record.Record, codec batch.Codec) {
	if b.open && r.Offset-b.base < math.MaxInt32 && b.builder.Put(r) {
		return
	}

	b.builder.Reset(b.Finish(), batch.BuildOptions{Codec: codec, Level: batch.DefaultLevel, MaxBytes: MaxBytes})
	b.builder.Put(r)
	b.open = true
	b.base = r.Offset
}

// putAll adds a batch's records from an offset on, and counts them.
func (b *Builder) putAll(source *batch.Batch, from int64) (records int64) {
	var r record.Record
	for c := source.Cursor(); c.Next(&r); {
		if r.Offset >= from {
			b.Put(&r, source.Codec)
			records++
		}
	}
	b.Finish()
	return records
}

// Keep adds a batch as it is.
func (b *Builder) Keep(raw []byte) { b.batches = append(b.Finish(), raw...) }

// Finish ends the open batch and returns all of them.
func (b *Builder) Finish() []byte {
	if b.open {
		b.batches = b.builder.Finish()
		b.open = false
	}
	return b.batches
}
