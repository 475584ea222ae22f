package datafile

import (
	"encoding/binary"
	"errors"
)

var errEncoding = errors.New("malformed encoding")

// hybrid decodes n numbers in Parquet's RLE/bit-packing hybrid encoding.
func hybrid[T byte | uint32](dst []T, src []byte, width, n int) ([]T, error) {
	if width == 0 {
		for range n {
			dst = append(dst, 0)
		}
		return dst, nil
	}
	for n > 0 {
		head, size := binary.Uvarint(src)
		if size <= 0 || head>>1 == 0 {
			return dst, errEncoding
		}
		src = src[size:]
		take := n
		count := head >> 1
		if head&1 == 0 { // a run of one value
			if count < uint64(n) {
				take = int(count)
			}
			bytes := (width + 7) / 8
			if len(src) < bytes {
				return dst, errEncoding
			}
			var word [8]byte
			copy(word[:], src[:bytes])
			v := T(binary.LittleEndian.Uint64(word[:]))
			src = src[bytes:]
			for range take {
				dst = append(dst, v)
			}
		} else {
			if count <= uint64(n)/8 {
				take = int(count) * 8
			}
			if (take*width+7)/8 > len(src) {
				return dst, errEncoding
			}
			dst = unpackSmall(dst, src, width, take)
			if n == take {
				return dst, nil
			}
			src = src[take*width/8:]
		}
		n -= take
	}
	return dst, nil
}

// unpackSmall decodes n bit-packed numbers of up to 32 bits each.
func unpackSmall[T byte | uint32](dst []T, src []byte, width, n int) []T {
	mask := uint64(1)<<width - 1
	held, bits := uint64(0), 0
	for range n {
		for bits < width {
			held |= uint64(src[0]) << bits
			src = src[1:]
			bits += 8
		}
		dst = append(dst, T(held&mask))
		held >>= width
		bits -= width
	}
	return dst
}

// delta decodes at most limit numbers in DELTA_BINARY_PACKED encoding, and returns the bytes that follow them.
func delta(dst []int64, src []byte, limit int) (numbers []int64, rest []byte, err error) {
	t := thrift{b: src}
	block := t.uvarint()
	minis := t.uvarint()
	total := t.uvarint()
	value := t.zigzag()
	if t.bad || total > uint64(limit) || minis == 0 || block == 0 || block > 1<<20 || block%minis != 0 ||
		block/minis%8 != 0 {
		return dst, nil, errEncoding
	}
	if total == 0 {
		return dst, t.b, nil
	}
	dst = append(dst, value)
	left, per := int(total)-1, int(block/minis)
	for left > 0 {
		minDelta := t.zigzag()
		widths := t.take(minis)
		for _, width := range widths {
			n := min(left, per)
			need := (n*int(width) + 7) / 8
			if width > 64 || need > len(t.b) {
				return dst, nil, errEncoding
			}
			dst, value = undelta(dst, t.b, int(width), n, value, minDelta)
			t.b = t.b[min(len(t.b), per*int(width)/8):]
			left -= n
			if left == 0 {
				break
			}
		}
		if t.bad {
			return dst, nil, errEncoding
		}
	}
	return dst, t.b, nil
}

// undelta decodes a miniblock of n numbers. Each is its predecessor plus minDelta plus its packed bits.
func undelta(dst []int64, src []byte, width, n int, value, minDelta int64) ([]int64, int64) {
	if width == 0 {
		for range n {
			value += minDelta
			dst = append(dst, value)
		}
		return dst, value
	}
	mask := ^uint64(0) >> (64 - width)
	var end [16]byte
	for i := range n {
		at, shift := i*width>>3, uint(i*width&7)
		word := src[at:]
		if len(word) < 9 {
			end = [16]byte{}
			copy(end[:], word)
			word = end[:]
		}
		v := binary.LittleEndian.Uint64(word) >> shift
		if int(shift)+width > 64 {
			v |= uint64(word[8]) << (64 - shift)
		}
		value += minDelta + int64(v&mask)
		dst = append(dst, value)
	}
	return dst, value
}

// valueRange locates a value in a buffer.
type valueRange struct{ from, to uint32 }

// plainBytes locates n values in PLAIN encoding, where each follows its length.
func plainBytes(dst []valueRange, src []byte, n int) ([]valueRange, error) {
	at := 0
	for range n {
		if len(src)-at < 4 {
			return dst, errEncoding
		}
		size := int64(binary.LittleEndian.Uint32(src[at:]))
		at += 4
		if size > int64(len(src)-at) {
			return dst, errEncoding
		}
		dst = append(dst, valueRange{uint32(at), uint32(at + int(size))})
		at += int(size)
	}
	return dst, nil
}

// deltaLengths locates n values in DELTA_LENGTH_BYTE_ARRAY encoding. The ranges refer to data.
func deltaLengths(
	dst []valueRange, lengths []int64, src []byte, n int,
) (places []valueRange, numbers []int64, data []byte, err error) {
	lengths, data, err = delta(lengths[:0], src, n)
	if err != nil || len(lengths) != n {
		return dst, lengths, nil, errEncoding
	}
	at := int64(0)
	for _, size := range lengths {
		if size < 0 || size > int64(len(data))-at {
			return dst, lengths, nil, errEncoding
		}
		dst = append(dst, valueRange{uint32(at), uint32(at + size)})
		at += size
	}
	return dst, lengths, data, nil
}

// deltaBytes decodes n values in DELTA_BYTE_ARRAY encoding into out, which may grow to limit bytes.
func deltaBytes(dst []valueRange, out, src []byte, n, limit int) ([]valueRange, []byte, error) {
	prefixes, rest, err := delta(nil, src, n)
	if err != nil || len(prefixes) != n {
		return dst, out, errEncoding
	}
	suffixes, _, data, err := deltaLengths(nil, nil, rest, n)
	if err != nil {
		return dst, out, err
	}
	last := valueRange{}
	for i, prefix := range prefixes {
		if prefix < 0 || prefix > int64(last.to-last.from) {
			return dst, out, errEncoding
		}
		suffix := data[suffixes[i].from:suffixes[i].to]
		if len(out)+int(prefix)+len(suffix) > limit {
			return dst, out, errEncoding
		}
		from := len(out)
		out = append(append(out, out[last.from:int64(last.from)+prefix]...), suffix...)
		last = valueRange{uint32(from), uint32(len(out))}
		dst = append(dst, last)
	}
	return dst, out, nil
}
