package datafile

import (
	"encoding/binary"
	"fmt"
)

// Encodings of Parquet.
const (
	encodingPlain           = 0
	encodingPlainDictionary = 2
	encodingRLE             = 3
	encodingDelta           = 5
	encodingDeltaLengths    = 6
	encodingDeltaBytes      = 7
	encodingDictionary      = 8
	encodingSplit           = 9
)

// width returns the size of a number in bytes.
func (l *leaf) width() int {
	if l.kind == kindInt32 || l.kind == kindFloat {
		return 4
	}
	return 8
}

func plainNumbers(dst []int64, src []byte, width, n int) ([]int64, error) {
	if len(src) < width*n {
		return dst, errEncoding
	}
	for i := range n {
		if width == 4 {
			dst = append(dst, int64(int32(binary.LittleEndian.Uint32(src[4*i:]))))
			continue
		}
		dst = append(dst, int64(binary.LittleEndian.Uint64(src[8*i:])))
	}
	return dst, nil
}

// splitNumbers decodes n numbers in BYTE_STREAM_SPLIT encoding.
func splitNumbers(dst []int64, src []byte, width, n int) ([]int64, error) {
	if len(src) != width*n {
		return dst, errEncoding
	}
	for i := range n {
		v := uint64(0)
		for b := range width {
			v |= uint64(src[b*n+i]) << (8 * b)
		}
		if width == 4 {
			v = uint64(int32(v))
		}
		dst = append(dst, int64(v))
	}
	return dst, nil
}

func (c *column) readNumbers(encoding int64, data []byte, n int) ([]int64, error) {
	dst := c.numbers[:0]
	switch encoding {
	case encodingPlain:
		return plainNumbers(dst, data, c.leaf.width(), n)
	case encodingDelta:
		dst, _, err := delta(dst, data, n)
		if err == nil && len(dst) != n {
			err = errEncoding
		}
		return dst, err
	case encodingDictionary, encodingPlainDictionary:
		if err := c.readIndexes(data, n, len(c.dictNumbers)); err != nil {
			return dst, err
		}
		for _, i := range c.indexes {
			dst = append(dst, c.dictNumbers[i])
		}
		return dst, nil
	case encodingSplit:
		return splitNumbers(dst, data, c.leaf.width(), n)
	}
	return dst, fmt.Errorf("not supported")
}

func (c *column) readPlaces(encoding int64, data []byte, n int) (places []valueRange, err error) {
	places = c.places[:0]
	c.data, c.movable = data, nil
	c.scattered = false
	if c.unpacked {
		c.movable = &c.raw
	}
	switch encoding {
	case encodingPlain:
		return plainBytes(places, data, n)
	case encodingDeltaLengths:
		places, c.numbers, c.data, err = deltaLengths(places, c.numbers, data, n)
		return places, err
	case encodingDeltaBytes:
		places, c.joined, err = deltaBytes(places, c.joined[:0], data, n, maxPageBytes)
		c.data, c.movable = c.joined, &c.joined
		return places, err
	case encodingDictionary, encodingPlainDictionary:
		if err := c.readIndexes(data, n, len(c.dictPlaces)); err != nil {
			return places, err
		}
		c.data, c.movable = c.dictData, nil
		c.scattered = true
		for _, i := range c.indexes {
			places = append(places, c.dictPlaces[i])
		}
		return places, nil
	}
	return places, fmt.Errorf("not supported")
}

// readIndexes decodes n indexes into a dictionary with size entries.
func (c *column) readIndexes(data []byte, n, size int) (err error) {
	c.indexes = c.indexes[:0]
	if n == 0 {
		return nil
	}
	if len(data) == 0 || data[0] > 32 {
		return errEncoding
	}
	c.indexes, err = hybrid(c.indexes, data[1:], int(data[0]), n)
	if err != nil {
		return err
	}
	for _, i := range c.indexes {
		if int64(i) >= int64(size) {
			return errEncoding
		}
	}
	return nil
}

// plainFixed locates n values of one length.
func plainFixed(dst []valueRange, src []byte, length int64, n int) ([]valueRange, error) {
	if length < 0 || length > maxPageBytes || int64(len(src)) < length*int64(n) {
		return dst, errEncoding
	}
	for i := range int64(n) {
		dst = append(dst, valueRange{uint32(i * length), uint32((i + 1) * length)})
	}
	return dst, nil
}

// readFixed is readPlaces for values of a fixed length.
func (c *column) readFixed(encoding int64, data []byte, n int) ([]valueRange, error) {
	if encoding != encodingPlain && encoding != encodingSplit {
		return c.readPlaces(encoding, data, n)
	}
	c.data, c.movable = data, nil
	c.scattered = false
	places, err := plainFixed(c.places[:0], data, c.leaf.length, n)
	if err != nil || encoding == encodingPlain {
		return places, err
	}
	c.joined = c.joined[:0]
	for i := range n {
		for b := range int(c.leaf.length) {
			c.joined = append(c.joined, data[b*n+i])
		}
	}
	c.data = c.joined
	return places, nil
}
