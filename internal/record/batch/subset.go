package batch

// IsControl reports whether a batch, of which header is at least the first HeaderSize bytes, is a marker.
func IsControl(header []byte) bool { return int16At(header, atAttributes)&controlBit != 0 }

// HasSequence reports whether a batch is an idempotent producer's own. One that was rebuilt from records is not.
func HasSequence(header []byte) bool { return int32At(header, atBaseSequence) >= 0 }

// AppendSubset appends a batch with those records of raw, up to offset last, that keep accepts. It appends nothing if
// there are none. raw must be an uncompressed batch that this package made or accepted. keep is called in offset order.
func AppendSubset(dst, raw []byte, last int64, keep func(offset int64) bool) []byte {
	start := len(dst)
	base := int64At(raw, atBaseOffset)
	dst = append(dst, raw[:HeaderSize]...)
	var count, lastDelta int32
	for rest := raw[HeaderSize:]; ; {
		size, at := readVarint32(rest, 0)
		if at < 0 || size < 1 || size > len(rest)-at {
			break
		}
		rec := rest[:at+size]
		_, at = readVarint64(rec, at+1) // the timestamp, after the attributes
		if at < 0 {
			break
		}
		delta, at := readVarint32(rec, at)
		if at < 0 || base+int64(delta) > last {
			break
		}
		if keep(base + int64(delta)) {
			dst = append(dst, rec...)
			count++
			lastDelta = int32(delta)
		}
		rest = rest[len(rec):]
	}
	if count == 0 {
		return dst[:start]
	}
	out := dst[start:]
	putInt32(out, atLastOffsetDelta, lastDelta)
	putInt32(out, atCount, count)
	Seal(out)
	return dst
}
