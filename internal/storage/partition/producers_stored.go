package partition

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// The first byte of a stored producer state is its format. Format 1 stored each batch's record count where format 2
// stores its age.
const (
	producerFormat   = 2
	producerFormatV1 = 1
)

// ageUnknown is stored for a batch whose append time is unknown, or more than 49 days before the producer's last
// append.
const ageUnknown = 1<<32 - 1

// producerPrefix is the prefix of the state fields that hold producers.
const producerPrefix = "p:"

func producerField(id int64) string { return producerPrefix + strconv.FormatInt(id, 10) }

// timestampPrefix is the prefix of the state fields that hold producers' last timestamps.
const timestampPrefix = "pt:"

func timestampField(id int64) string { return timestampPrefix + strconv.FormatInt(id, 10) }

// encode returns the stored form: 12 bytes plus 20 per batch, at most 112.
func (p *producer) encode() string {
	b := make([]byte, 0, 12+windowSize*20)
	b = append(b, producerFormat, p.n)
	b = binary.BigEndian.AppendUint16(b, uint16(p.epoch))
	b = binary.BigEndian.AppendUint64(b, uint64(p.usedMs))
	for _, s := range p.window[:p.n] {
		b = binary.BigEndian.AppendUint32(b, uint32(s.first))
		b = binary.BigEndian.AppendUint32(b, uint32(s.last))
		b = binary.BigEndian.AppendUint64(b, uint64(s.base))
		age := uint32(ageUnknown)
		if older := p.usedMs - s.ms; s.ms >= 0 && older >= 0 && older < ageUnknown {
			age = uint32(older)
		}
		b = binary.BigEndian.AppendUint32(b, age)
	}
	return string(b)
}

func decodeProducer(field, value string) (id int64, p producer, err error) {
	id, err = strconv.ParseInt(strings.TrimPrefix(field, producerPrefix), 10, 64)
	if err != nil {
		return 0, p, fmt.Errorf("producer field %q: %w", field, err)
	}
	b := []byte(value)
	knownFormat := len(b) >= 12 && (b[0] == producerFormat || b[0] == producerFormatV1)
	if !knownFormat || b[1] > windowSize || len(b) != 12+int(b[1])*20 {
		return 0, p, fmt.Errorf("producer %d: %d bytes of an unknown format", id, len(b))
	}
	p.n = b[1]
	p.epoch = int16(binary.BigEndian.Uint16(b[2:]))
	p.usedMs = int64(binary.BigEndian.Uint64(b[4:]))
	p.timestamp = p.usedMs
	for i := range p.window[:p.n] {
		e := b[12+20*i:]
		p.window[i] = batchMeta{
			first: int32(binary.BigEndian.Uint32(e)), last: int32(binary.BigEndian.Uint32(e[4:])),
			base: int64(binary.BigEndian.Uint64(e[8:])), ms: -1,
		}
		if age := binary.BigEndian.Uint32(e[16:]); b[0] == producerFormat && age != ageUnknown {
			p.window[i].ms = max(p.usedMs-int64(age), -1)
		}
	}
	return id, p, nil
}

// voidPrefix is the prefix of the state fields that hold void ranges.
const voidPrefix = "void:"

// voidRange is the offsets [from, to) of an append that updated the state hash but not the stream, because a foreign
// entry made Redis reject its records. The log skips these offsets.
type voidRange struct{ from, to int64 }

// decodeVoid parses the field "void:<last recorded sequence>". Its value is the last sequence that the stream really
// has, or empty if there is none.
func decodeVoid(name, value string) (voidRange, error) {
	last, err := strconv.ParseUint(strings.TrimPrefix(name, voidPrefix), 10, 64)
	if err != nil {
		return voidRange{}, fmt.Errorf("void field %q: %w", name, err)
	}
	v := voidRange{to: redisstream.EndOffset(last)}
	if value == "" {
		return v, nil
	}
	stored, err := strconv.ParseUint(value, 10, 64)
	if err != nil {
		return voidRange{}, fmt.Errorf("void value %q: %w", value, err)
	}
	v.from = redisstream.EndOffset(stored)
	return v, nil
}

// failoverField is the state field that holds a failover.
const failoverField = "failover"

func (f *failover) encode() string { return f.server + " " + strconv.FormatInt(f.offset, 10) }

func decodeFailover(value string) (f failover, err error) {
	if _, err := fmt.Sscan(value, &f.server, &f.offset); err != nil {
		return failover{}, fmt.Errorf("failover field %q: %w", value, err)
	}
	return f, nil
}

// appendFields appends the state fields that store a group's producers.
func (ps *producerState) appendFields(fields []field, staged map[int64]*producer) []field {
	if len(staged) == 0 {
		return fields
	}

	fields = slices.Grow(fields, 2*len(staged)+1)
	for id, p := range staged {
		fields = append(fields, field{Name: producerField(id), Value: p.encode()},
			field{Name: timestampField(id), Value: strconv.FormatInt(p.timestamp, 10)})
		if p.txn != (txnState{}) {
			fields = append(fields, field{Name: txnField(id), Value: p.txn.encode()})
		}
	}
	return append(fields, field{Name: failoverField, Value: ps.failover.encode()})
}

// storedProducers collects the producer state from the fields of a state hash.
type storedProducers struct {
	known      map[int64]producer
	timestamps map[string]int64 // by field name
	voids      []voidRange
	failover   failover
	txns       storedTxns
}

func newStoredProducers() storedProducers {
	return storedProducers{known: map[int64]producer{}, timestamps: map[string]int64{}}
}

// decode parses one field. Unknown fields are ignored.
func (s *storedProducers) decode(name, value string) (err error) {
	switch {
	case s.txns.decode(name, value):
	case strings.HasPrefix(name, producerPrefix):
		id, p, err := decodeProducer(name, value)
		if err != nil {
			return err
		}
		s.known[id] = p
	case strings.HasPrefix(name, voidPrefix):
		v, err := decodeVoid(name, value)
		if err != nil {
			return err
		}
		s.voids = append(s.voids, v)
	case strings.HasPrefix(name, timestampPrefix):
		s.timestamps[name], err = strconv.ParseInt(value, 10, 64)
	case name == failoverField:
		s.failover, err = decodeFailover(value)
	}
	return err
}

// restore replaces the known producers with those stored on a server where the log ends at end. Failed batches are
// kept, since only this process knows of them.
func (ps *producerState) restore(s *storedProducers, server redisio.Identity, end int64) {
	ps.known = s.known
	ps.restoreTxns(&s.txns)
	for id, p := range ps.known {
		if ms, ok := s.timestamps[timestampField(id)]; ok {
			p.timestamp = ms
			ps.known[id] = p
		}
	}
	for _, v := range s.voids {
		ps.dropVoid(v)
	}
	ps.failover = cmp.Or(s.failover, ps.failover)
	ps.failover.observe(server, end)
	if ps.rewound {
		ps.failover.offset = end
		ps.rewound = false
	}
}
