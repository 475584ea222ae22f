package partition

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

const (
	// txnPrefix is the prefix of the state fields that hold producers' transactions.
	txnPrefix = "x:"
	// txnFormat is the format of their values: version, serial, open, first offset, marked, coordinator epoch.
	txnFormat = "1 %d %t %d %t %d"
	// highStableField is the last stable offset that goes with highField.
	highStableField = "high-stable"
)

// errTxnUnreadable fails a takeover: ignoring an open transaction would show its records as committed.
var errTxnUnreadable = errors.New("stored transaction state cannot be read")

func txnField(id int64) string { return txnPrefix + strconv.FormatInt(id, 10) }

func (t *txnState) encode() string {
	return fmt.Sprintf(txnFormat, t.serial, t.open, t.first, t.marked, t.coordinatorEpoch)
}

func decodeTxn(name, value string) (id int64, t txnState, err error) {
	id, err = strconv.ParseInt(strings.TrimPrefix(name, txnPrefix), 10, 64)
	if err == nil {
		_, err = fmt.Sscanf(value, txnFormat, &t.serial, &t.open, &t.first, &t.marked, &t.coordinatorEpoch)
	}
	if err == nil && (t.first < 0 || t.encode() != value) {
		err = strconv.ErrSyntax
	}
	return id, t, err
}

// appendStableFields appends the last stable offsets of a partition that has had transactions.
func (p *Partition) appendStableFields(fields []field, g *appendGroup) []field {
	if !g.transactional {
		return fields
	}
	if p.replication.awaited() {
		fields = append(fields, field{Name: highStableField, Value: strconv.FormatInt(p.log.stable, 10)})
	}
	return append(fields, field{Name: redisstream.StableField, Value: strconv.FormatInt(g.open.stable(g.end), 10)})
}

// storedTxns collects the transaction state from the fields of a state hash.
type storedTxns struct {
	present    bool
	byProducer map[int64]txnState
	highStable int64
	decided    int64
	err        error
}

// decode parses one field, and reports whether it is about transactions.
func (s *storedTxns) decode(name, value string) bool {
	var err error
	switch {
	case strings.HasPrefix(name, txnPrefix):
		id, t, invalid := decodeTxn(name, value)
		if s.byProducer == nil {
			s.byProducer = map[int64]txnState{}
		}
		s.byProducer[id] = t
		err = invalid
	case name == highStableField:
		s.highStable, err = strconv.ParseInt(value, 10, 64)
	case name == redisstream.DecidedField:
		s.decided, err = strconv.ParseInt(value, 10, 64)
	case name != redisstream.StableField: // not parsed, since it follows from the producers' state
		return false
	}
	s.present = true
	if err != nil {
		s.err = fmt.Errorf("%w: field %q is %.80q: %w", errTxnUnreadable, name, value, err)
	}
	return true
}

// restoreTxns adds the stored transactions to the restored producers.
func (ps *producerState) restoreTxns(s *storedTxns) {
	ps.open, ps.transactional = nil, s.present
	for id, t := range s.byProducer {
		t.open = t.open && t.first >= s.decided
		if t.open {
			ps.open = append(ps.open, t.first)
		}
		p := ps.known[id]
		p.txn = t
		ps.known[id] = p
	}
	slices.Sort(ps.open)
}

// confirmed returns the watermarks that the replicas had confirmed before the last append.
func (s *storedState) confirmed() watermarks {
	if txns := &s.producers.txns; txns.present {
		return watermarks{s.high, txns.highStable}
	}
	return watermarks{s.high, s.high}
}
