package redisstream

import (
	"bytes"
	"errors"
	"fmt"
	"math"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
)

// ErrUnsupportedEntry means that the log holds an entry that this version cannot decode. Skipping it would lose
// records.
var ErrUnsupportedEntry = errors.New("stream entry is damaged or of a newer storage format")

// Entry is one decoded stream entry. Its slices are valid only until the sink that received it returns.
type Entry struct {
	ID   ID
	Kind EntryKind
	// FirstOffset and LastOffset are the offsets that the entry covers. Its id ends with LastOffset.
	FirstOffset, LastOffset int64
	Record                  record.Record  // of a RecordEntry
	Batch                   []byte         // of a BatchEntry: stamped, with a verified CRC
	Ref                     l0ref.Ref      // of a RefEntry
	Control                 record.Control // of a ControlEntry
	Txn                     record.Txn     // of a RecordEntry or BatchEntry
	Size                    int            // bytes of the entry in Redis's reply

	damage error // why it is an UnsupportedEntry
}

// EntrySink receives entries in id order and reports whether it wants more.
type EntrySink interface{ PutEntry(e *Entry) bool }

// readEntries parses an XRANGE reply without copying it.
func readEntries(r *resp.Reader, sink EntrySink) (Page, error) {
	line, err := r.Line()
	if err != nil {
		return Page{}, err
	}
	if len(line) > 0 && line[0] == '-' {
		return Page{}, resp.Error(line[1:])
	}
	n, ok := resp.ParseInt(line[min(1, len(line)):])
	if !ok || line[0] != '*' {
		return Page{}, fmt.Errorf("%w: XRANGE returned %q", resp.ErrProtocol, line)
	}
	r.Discard(0)
	var page Page
	var e Entry
	wanted := true
	for range n {
		size, err := nextEntry(r, &e)
		if err != nil {
			return page, err
		}
		page.Entries++
		page.Bytes += size
		wanted = wanted && sink.PutEntry(&e)
		r.Discard(size)
	}
	return page, nil
}

// nextEntry parses the entry at the start of the buffer, reading more until it is complete. It returns the entry's size
// and leaves it in the buffer.
func nextEntry(r *resp.Reader, e *Entry) (int, error) {
	for {
		p := entryParser{b: r.Buffered()}
		p.entry(e)
		if p.bad != "" {
			return 0, fmt.Errorf("%w: stream entry: %s", resp.ErrProtocol, p.bad)
		}
		if p.need == 0 {
			e.Size = p.i
			return p.i, nil
		}
		if err := r.More(p.need); err != nil {
			return 0, err
		}
	}
}

// entryParser parses one entry of an XRANGE reply. If the buffer ends too early, need is set to the minimum length that
// it must have.
type entryParser struct {
	b    []byte
	i    int
	need int
	bad  string
}

func (p *entryParser) entry(e *Entry) {
	if p.size('*') != 2 {
		p.fail("expected an id and fields")
		return
	}
	id := p.bulk()
	fields := p.size('*')
	if p.stopped() {
		return
	}
	var ok bool
	e.ID, ok = parseIDBytes(id)
	if !ok {
		p.fail("invalid id")
		return
	}
	e.Record = record.Record{Offset: int64(e.ID.Seq), Timestamp: int64(e.ID.Ms), LogAppendTime: true}
	e.FirstOffset, e.LastOffset = e.Record.Offset, e.Record.Offset
	e.Kind = ForeignEntry
	e.Batch = nil
	e.Txn = record.Txn{}
	for k := 0; k+1 < fields && !p.stopped(); k += 2 {
		p.field(e, fields == 2)
	}
}

func (p *entryParser) stopped() bool { return p.need > 0 || p.bad != "" }

func (p *entryParser) fail(why string) {
	if !p.stopped() {
		p.bad = why
	}
}

// size parses a length header such as "*2\r
// " or "$100\r
// ".
func (p *entryParser) size(kind byte) int {
	if p.stopped() {
		return 0
	}
	b, i := p.b, p.i
	if i >= len(b) {
		p.need = len(b) + 1
		return 0
	}
	if b[i] != kind {
		p.fail("unexpected type")
		return 0
	}
	n := 0
	for i++; i < len(b); i++ {
		c := b[i]
		switch {
		case c >= '0' && c <= '9' && n < 1<<30:
			n = n*10 + int(c-'0')
		case c == '\r':
			if i+1 >= len(b) {
				p.need = len(b) + 1
				return 0
			}
			p.i = i + 2
			return n
		default:
			p.fail("invalid length")
			return 0
		}
	}
	p.need = len(b) + 1
	return 0
}

func (p *entryParser) bulk() []byte {
	n := p.size('$')
	if p.stopped() {
		return nil
	}
	end := p.i + n
	if end+2 > len(p.b) {
		p.need = end + 2
		return nil
	}
	s := p.b[p.i:end:end]
	if p.b[end] != '\r' {
		p.fail("string without CRLF")
		return nil
	}
	p.i = end + 2
	return s
}

// parseIDBytes parses "<ms>-<seq>", where both parts have 64 bits.
func parseIDBytes(b []byte) (ID, bool) {
	ms, seq, dashed := bytes.Cut(b, []byte{'-'})
	m, ok := parseUint(ms)
	n, also := parseUint(seq)
	return ID{m, n}, dashed && ok && also
}

// safeDigits is the number of decimal digits that always fit in 64 bits.
const safeDigits = 19

// parseUint parses a decimal number that consists only of digits.
func parseUint(b []byte) (n uint64, ok bool) {
	for i, c := range b {
		digit := uint64(c - '0')
		if digit > 9 {
			return 0, false
		}
		if i >= safeDigits && (n > math.MaxUint64/10 || n*10 > math.MaxUint64-digit) { // it would overflow
			return 0, false
		}
		n = n*10 + digit
	}
	return n, len(b) > 0
}
