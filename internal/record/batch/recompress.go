package batch

import "bytes"

// Recompress converts a batch to the codec of a topic's compression.type. As in Kafka, a batch that already has that
// codec is returned unchanged, whatever its level. It takes ownership of b: only the returned batch may be used
// afterwards.
func Recompress(b *Batch, codec Codec, level int) (*Batch, error) {
	if !codec.known() {
		return nil, refuse(ErrUnsupportedCompression, "%v", codec)
	}
	if codec == b.Codec {
		return b, nil
	}

	scratch := newBuffer()
	defer scratch.release()
	scratch.b = codec.compress(append(scratch.b, b.Raw[:HeaderSize]...), b.records, level)

	out := *b
	out.Codec = codec
	out.Raw = bytes.Clone(scratch.b)
	putInt32(out.Raw, atLength, int32(len(out.Raw)-lengthOverhead))
	putInt16(out.Raw, atAttributes, int16At(out.Raw, atAttributes)&^codecMask|int16(codec))
	sealCRC(out.Raw)
	if codec == None {
		out.Release()
		out.records = out.Raw[HeaderSize:]
	}
	b.records, b.scratch = nil, nil
	return &out, nil
}
