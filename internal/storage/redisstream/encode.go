package redisstream

import (
	"strconv"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// noHeaders is an empty header section. XADD needs at least one field, so a record without any is stored with this.
const noHeaders = "\x00"

// encoder encodes the XADD commands for one stream. It allocates nothing per record.
type encoder struct {
	heads   [7][]byte // "XADD <stream> NOMKSTREAM", indexed by the number of fields that follow
	id      []byte    // text of the next id; the sequence is incremented in place
	msLen   int
	tsField []byte // the last timestamp field, encoded
	ts      int64  // its value
	txn     []byte // the txn field of the current source, if it has one
}

func newEncoder(stream string) encoder {
	var e encoder
	for fields := 1; fields < len(e.heads); fields++ {
		head := resp.AppendArray(nil, 4+2*fields)
		head = resp.AppendBulk(head, "XADD")
		head = resp.AppendBulk(head, stream)
		e.heads[fields] = resp.AppendBulk(head, "NOMKSTREAM")
	}
	return e
}

// begin sets the id of the first entry.
func (e *encoder) begin(ms uint64, offset int64) {
	e.id = strconv.AppendUint(e.id[:0], ms, 10)
	e.msLen = len(e.id) + 1
	e.id = append(e.id, '-')
	e.id = strconv.AppendUint(e.id, uint64(offset), 10)
}

// setTxn sets the transaction of the next records.
func (e *encoder) setTxn(t record.Txn) {
	e.txn = e.txn[:0]
	if t.Transactional {
		e.txn = resp.AppendBulk(resp.AppendBulk(e.txn, txnField), txnText(t))
	}
}

// next increments the id's sequence.
func (e *encoder) next() {
	for i := len(e.id) - 1; i >= e.msLen; i-- {
		if e.id[i] != '9' {
			e.id[i]++
			return
		}
		e.id[i] = '0'
	}
	e.id = append(e.id, '0')
	e.id[e.msLen] = '1'
}

// record appends one XADD. withTime is false for a topic with LogAppendTime, whose timestamps are in the ids.
func (e *encoder) record(dst []byte, r *record.Record, withTime bool) []byte {
	fields := 0
	if r.Value != nil {
		fields++
	}
	if r.Key != nil {
		fields++
	}
	if r.Headers != nil {
		fields++
	}
	if withTime {
		fields++
	}
	withType := withTime && r.LogAppendTime
	if withType {
		fields++
	}
	extra := min(len(e.txn), 1)
	if fields == 0 {
		dst = append(dst, e.heads[1+extra]...)
		dst = resp.AppendBulk(dst, e.id)
		dst = append(dst, "$7\r\nheaders\r\n"...)
		dst = resp.AppendBulk(dst, noHeaders)
		e.next()
		return append(dst, e.txn...)
	}
	dst = append(dst, e.heads[fields+extra]...)
	dst = appendField(dst, e.id)
	if r.Value != nil {
		dst = append(dst, "$5\r\nvalue\r\n"...)
		dst = appendField(dst, r.Value)
	}
	if r.Key != nil {
		dst = append(dst, "$3\r\nkey\r\n"...)
		dst = appendField(dst, r.Key)
	}
	if r.Headers != nil {
		dst = append(dst, "$7\r\nheaders\r\n"...)
		dst = appendField(dst, r.Headers)
	}
	if withTime {
		dst = e.timestamp(dst, r.Timestamp)
	}
	if withType {
		dst = resp.AppendBulk(resp.AppendBulk(dst, typeField), logAppendTime)
	}
	if extra > 0 {
		dst = append(dst, e.txn...)
	}
	e.next()
	return dst
}

// replySize returns an entry's size in an XRANGE reply, given the size of its XADD.
func (e *encoder) replySize(command int) int { return command - len(e.heads[1]) + len("*2\r\n*8\r\n") }

// timestamp appends the timestamp field. Consecutive records usually share it, so the encoding is cached.
func (e *encoder) timestamp(dst []byte, ts int64) []byte {
	if ts != e.ts || len(e.tsField) == 0 {
		var digits [20]byte
		e.tsField = append(e.tsField[:0], "$9\r\ntimestamp\r\n"...)
		e.tsField = appendField(e.tsField, strconv.AppendInt(digits[:0], ts, 10))
		e.ts = ts
	}
	return append(dst, e.tsField...)
}

// appendField is resp.AppendBulk with fast paths for lengths below 1000.
func appendField(dst, b []byte) []byte {
	n := len(b)
	switch {
	case n < 10:
		dst = append(dst, '$', byte('0'+n), '\r', '\n')
	case n < 100:
		dst = append(dst, '$', byte('0'+n/10), byte('0'+n%10), '\r', '\n')
	case n < 1000:
		dst = append(dst, '$', byte('0'+n/100), byte('0'+n/10%10), byte('0'+n%10), '\r', '\n')
	default:
		dst = append(dst, '$')
		dst = strconv.AppendUint(dst, uint64(n), 10)
		dst = append(dst, '\r', '\n')
	}
	dst = append(dst, b...)
	return append(dst, '\r', '\n')
}
