package datafile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
)

// column is a cursor over one column's values in a range of rows of a row group. It reads from memory.
type column struct {
	leaf   leaf
	codec  int64
	absent bool   // the file lacks the column, so all values are null
	body   []byte // the remaining pages

	at      int    // the index of the next value in the page
	count   int    // values in the page
	levels  []byte // definition levels, one per value; only for optional columns
	repeats []byte // repetition levels; only for repeated columns
	empty   bool   // every row of the page has an empty list
	numbers []int64
	places  []valueRange // the non-null values, in data
	taken   int
	data    []byte
	// movable points to the buffer that holds data, if the values are consecutive and a block may take the buffer over.
	// Otherwise it is nil.
	movable   *[]byte
	unpacked  bool // the page was decompressed into raw
	scattered bool // places point into a dictionary, in any order

	raw, joined []byte // page buffers
	indexes     []uint32
	dictNumbers []int64
	dictPlaces  []valueRange
	dictData    []byte
}

// open positions the cursor at the first row of the pages in body.
func (c *column) open(k *chunk, body, dictionary []byte) error {
	c.leaf, c.codec = k.leaf, k.codec
	c.absent = false
	c.body = body
	c.at, c.count = 0, 0
	c.dictNumbers, c.dictPlaces = c.dictNumbers[:0], c.dictPlaces[:0]
	c.dictData = nil
	c.data, c.movable = nil, nil
	if len(dictionary) == 0 {
		return nil
	}
	h, stored, _, err := nextPage(dictionary)
	if err != nil {
		return err
	}
	if h.kind != pageDictionary {
		return nil // other writers leave gaps before the first page; ours leaves none
	}
	return c.readDictionary(&h, stored)
}

func (c *column) readDictionary(h *pageHeader, stored []byte) error {
	data, err := decompress(c.codec, new([]byte), stored, h.raw)
	if err != nil {
		return err
	}
	n := int(h.values)
	if h.encoding != encodingPlain && h.encoding != encodingPlainDictionary {
		return fmt.Errorf("%w: dictionary of encoding %d", ErrCorrupt, h.encoding)
	}
	switch c.leaf.kind {
	case kindInt32, kindInt64, kindFloat, kindDouble:
		c.dictNumbers, err = plainNumbers(c.dictNumbers[:0], data, c.leaf.width(), n)
	case kindBytes:
		c.dictPlaces, err = plainBytes(c.dictPlaces[:0], data, n)
		c.dictData = data
	case kindFixed:
		c.dictPlaces, err = plainFixed(c.dictPlaces[:0], data, c.leaf.length, n)
		c.dictData = data
	}
	if err != nil {
		return fmt.Errorf("%w: dictionary: %w", ErrCorrupt, err)
	}
	return nil
}

// load decodes the next data page, or returns io.EOF after the last.
func (c *column) load() error {
	for {
		if len(c.body) == 0 {
			return io.EOF
		}
		h, stored, rest, err := nextPage(c.body)
		if err != nil {
			return err
		}
		c.body = rest
		switch h.kind {
		case pageDictionary:
			err = c.readDictionary(&h, stored)
		case pageData, pageDataV2:
			err = c.readPage(&h, stored)
		case pageIndex:
		default:
			err = fmt.Errorf("%w: page of kind %d", ErrCorrupt, h.kind)
		}
		if err != nil || c.at < c.count {
			return err
		}
	}
}

// ready loads the next page if the current one is exhausted.
func (c *column) ready() error {
	if c.at < c.count || c.absent {
		return nil
	}
	if err := c.load(); err == io.EOF {
		return fmt.Errorf("%w: column ends before its rows", ErrCorrupt)
	} else if err != nil {
		return err
	}
	return nil
}

func (c *column) readPage(h *pageHeader, stored []byte) error {
	c.at, c.taken = 0, 0
	c.count, c.empty = 0, false
	data, err := c.readLevels(h, stored)
	if err != nil {
		return err
	}
	n := int(h.values)
	present := n
	if c.leaf.maxDef > 0 {
		present = bytes.Count(c.levels, []byte{c.leaf.maxDef})
	}
	if present != n && c.leaf.required {
		return fmt.Errorf("%w: nulls in a required column", ErrCorrupt)
	}
	switch c.leaf.kind {
	case kindInt32, kindInt64, kindFloat, kindDouble:
		c.numbers, err = c.readNumbers(h.encoding, data, present)
	case kindBool:
		c.numbers, err = readBools(c.numbers[:0], h.encoding, data, present)
	case kindBytes:
		c.places, err = c.readPlaces(h.encoding, data, present)
	case kindFixed:
		c.places, err = c.readFixed(h.encoding, data, present)
	}
	if err != nil {
		return fmt.Errorf("%w: encoding %d: %w", ErrCorrupt, h.encoding, err)
	}
	c.count = n
	c.empty = c.leaf.maxRep > 0 && present == 0 && allZero(c.repeats)
	return nil
}

func allZero(b []byte) bool { return bytes.Count(b, []byte{0}) == len(b) }

// readLevels reads the page's levels and returns its values' bytes.
func (c *column) readLevels(h *pageHeader, stored []byte) (data []byte, err error) {
	var levels [2][]byte // repetition, definition
	if h.kind == pageDataV2 {
		levels[0] = stored[:h.repBytes]
		levels[1] = stored[h.repBytes : h.repBytes+h.defBytes]
		data = stored[h.repBytes+h.defBytes:]
		codec := c.codec
		if h.notCompressed {
			codec = codecNone
		}
		c.unpacked = codec != codecNone
		data, err = decompress(codec, &c.raw, data, h.raw-h.repBytes-h.defBytes)
		if err != nil {
			return nil, err
		}
	} else {
		c.unpacked = c.codec != codecNone
		data, err = decompress(c.codec, &c.raw, stored, h.raw)
		if err != nil {
			return nil, err
		}
		for i, highest := range [2]byte{c.leaf.maxRep, c.leaf.maxDef} {
			if highest == 0 {
				continue
			}
			if h.levelEncodings[1-i] != encodingRLE || len(data) < 4 ||
				int64(binary.LittleEndian.Uint32(data)) > int64(len(data)-4) {
				return nil, fmt.Errorf("%w: levels of encoding %d in %d bytes",
					ErrCorrupt, h.levelEncodings[1-i], len(data))
			}
			size := 4 + int(binary.LittleEndian.Uint32(data))
			levels[i], data = data[4:size], data[size:]
		}
	}
	c.repeats, err = readLevels(c.repeats, levels[0], c.leaf.maxRep, int(h.values))
	if err == nil {
		c.levels, err = readLevels(c.levels, levels[1], c.leaf.maxDef, int(h.values))
	}
	if err != nil {
		return nil, fmt.Errorf("%w: levels: %w", ErrCorrupt, err)
	}
	return data, nil
}

func readLevels(dst, src []byte, highest byte, n int) ([]byte, error) {
	dst = dst[:0]
	if highest == 0 {
		return dst, nil
	}
	width := 0
	for highest>>width > 0 {
		width++
	}
	dst, err := hybrid(dst, src, width, n)
	if err != nil {
		return dst, err
	}
	for _, level := range dst {
		if level > highest {
			return dst, errEncoding
		}
	}
	return dst, nil
}

// int reads the next number.
func (c *column) int() int64 {
	c.at++
	return c.numbers[c.at-1]
}

// bytes reads the next value, or nil if it is null. The value is valid until the next page is loaded.
func (c *column) bytes() []byte {
	if c.absent {
		return nil
	}
	c.at++
	if c.leaf.maxDef > 0 && c.levels[c.at-1] != c.leaf.maxDef {
		return nil
	}
	p := c.places[c.taken]
	c.taken++
	if p.from == p.to {
		return []byte{} // c.data may be nil
	}
	return c.data[p.from:p.to:p.to]
}

// rowContinues reports whether the next value belongs to the same row.
func (c *column) rowContinues() (bool, error) {
	if c.at == c.count {
		if err := c.load(); err == io.EOF {
			return false, nil
		} else if err != nil {
			return false, err
		}
	}
	return c.repeats[c.at] != 0, nil
}

// skip advances by a number of rows.
func (c *column) skip(rows int64) error {
	for rows > 0 && !c.absent {
		if err := c.ready(); err != nil {
			return err
		}
		if c.leaf.maxRep == 0 {
			n := int(min(rows, int64(c.count-c.at)))
			if c.leaf.maxDef == 0 {
				c.taken += n
			} else {
				c.taken += bytes.Count(c.levels[c.at:c.at+n], []byte{c.leaf.maxDef})
			}
			c.at += n
			rows -= int64(n)
			continue
		}
		if c.levels[c.at] == c.leaf.maxDef {
			c.taken++
		}
		c.at++
		more, err := c.rowContinues()
		if err != nil {
			return err
		}
		if !more {
			rows--
		}
	}
	return nil
}

// maxRetained limits the size of each buffer that a column keeps for reuse.
const maxRetained = 4 << 20

// release drops the column's references to file data, and any oversized buffers.
func (c *column) release() {
	c.body, c.dictData = nil, nil
	c.data, c.movable = nil, nil
	if cap(c.raw) > maxRetained {
		c.raw = nil
	}
	if cap(c.joined) > maxRetained {
		c.joined = nil
	}
	if cap(c.places)*8 > maxRetained {
		c.places = nil
	}
	if cap(c.levels) > maxRetained {
		c.levels, c.repeats = nil, nil
	}
	if cap(c.numbers)*8 > maxRetained {
		c.numbers, c.indexes = nil, nil
	}
	if cap(c.dictNumbers)*8 > maxRetained {
		c.dictNumbers = nil
	}
	if cap(c.dictPlaces)*8 > maxRetained {
		c.dictPlaces = nil
	}
}
