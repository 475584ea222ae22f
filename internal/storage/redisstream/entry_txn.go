package redisstream

import (
	"bytes"
	"fmt"
	"math"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// The txn and control fields are text, so that native readers can follow transactions.
const (
	commitPrefix = "1 commit "
	abortPrefix  = "1 abort "
)

func txnText(t record.Txn) string {
	return redisio.Decimal(t.ProducerID) + " " + redisio.Decimal(int64(t.ProducerEpoch))
}

func controlText(c record.Control) string {
	prefix := abortPrefix
	if c.Commit {
		prefix = commitPrefix
	}
	return prefix + txnText(c.Txn()) + " " + redisio.Decimal(int64(c.CoordinatorEpoch))
}

// parseInts fills n from exactly that many integers separated by spaces.
func parseInts(text []byte, n []int64) bool {
	for i := range n {
		word, rest, more := bytes.Cut(text, []byte{' '})
		digits, negative := bytes.CutPrefix(word, []byte{'-'})
		value, ok := parseUint(digits)
		if !ok || value > math.MaxInt64 || more != (i+1 < len(n)) {
			return false
		}
		n[i] = int64(value)
		if negative {
			n[i] = -n[i]
		}
		text = rest
	}
	return true
}

// decodeTxn fills in a record entry from its txn field.
func (e *Entry) decodeTxn(value []byte) {
	var n [2]int64
	if !parseInts(value, n[:]) || n[1] != int64(int16(n[1])) {
		e.Kind, e.damage = UnsupportedEntry, fmt.Errorf("invalid txn field %.60q", value)
		return
	}
	e.Txn = record.Txn{ProducerID: n[0], ProducerEpoch: int16(n[1]), Transactional: true}
}

// decodeControl fills in an entry from its control field.
func (e *Entry) decodeControl(value []byte) {
	rest, commit := bytes.CutPrefix(value, []byte(commitPrefix))
	rest, abort := bytes.CutPrefix(rest, []byte(abortPrefix))
	var n [3]int64
	if commit == abort || !parseInts(rest, n[:]) || n[1] != int64(int16(n[1])) || n[2] != int64(int32(n[2])) {
		e.Kind, e.damage = UnsupportedEntry, fmt.Errorf("invalid control field %.60q", value)
		return
	}
	e.Kind = ControlEntry
	e.Control = record.Control{
		ProducerID: n[0], ProducerEpoch: int16(n[1]), CoordinatorEpoch: int32(n[2]), Commit: commit,
	}
}
