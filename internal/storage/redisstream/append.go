package redisstream

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
)

// ErrUnknownOutcome means that an append may or may not have been applied. Only the next fence can find out.
var ErrUnknownOutcome = errors.New("append outcome unknown")

// Source is one batch of an append: Count records in offset order. Each Send iterates over the cursor once.
type Source struct {
	Records record.Cursor
	Count   int
	// Gap offsets stay empty before the first record, and Holes between the records. With Holes, Records must return
	// the offsets to store, the first and the last of which are not empty.
	Gap, Holes int64
	// WithTime stores each record's timestamp. It is false for a topic with LogAppendTime.
	WithTime bool
	// Batch, already stamped with its offsets, or Ref replaces Records and is stored as one entry. The fence must have
	// marked the partition for that layout.
	Batch []byte
	Ref   *l0ref.Ref
	// Inline means that Batch belongs to a shared topic, and must leave Redis once it is copied.
	Inline bool
	// Txn is stored with each of Records. Marker replaces Records, and an append cannot mix markers with records. Both
	// need a fence that marked the partition for the batch layout or a higher one.
	Txn    record.Txn
	Marker *Marker
}

// Field is a field of the state hash, written atomically with the records.
type Field struct{ Name, Value string }

// Append is one group commit. Either all its records reach the log, or none.
type Append struct {
	Token   string // of the fence that this append relies on
	Ms      uint64 // append time of every entry
	Base    int64  // the log end before the append: the offset of the first record, unless a gap precedes it
	Expiry  uint64 // the requested lease expiry, which is valid only if the append succeeds
	Sources []Source
	Fields  []Field
	// Dictionaries are zstd dictionaries that the values need and that may not be in Redis yet. They are written in the
	// same MULTI, so no record is ever stored before its dictionary.
	Dictionaries []Dictionary

	// FoundEnd is set by a successful Send to the log end before the append, or to -1 if the token's state was missing.
	// It is below Base if Redis lost writes while the connection stayed open, as in a failover behind a proxy.
	FoundEnd int64
}

// Dictionary is a partition's copy of a zstd dictionary.
type Dictionary struct {
	ID   uint32
	Blob []byte
	From int64 // first offset that may use it; it stays in use until the log switches to another
}

// offsets returns how far the source moves the log end.
func (s *Source) offsets() int64 { return s.Gap + int64(s.Count) + s.Holes }

// First is the id of the first entry.
func (a *Append) First() ID {
	switch {
	case len(a.Sources) == 0:
		return ID{a.Ms, uint64(a.Base)}
	case a.Sources[0].singleEntry():
		return ID{a.Ms, SeqBefore(a.Base + a.Sources[0].offsets())}
	}
	return ID{a.Ms, uint64(a.Base + a.Sources[0].Gap)}
}

// Last is the id of the last entry.
func (a *Append) Last() ID {
	end := a.Base
	for i := range a.Sources {
		end += a.Sources[i].offsets()
	}
	return ID{a.Ms, SeqBefore(end)}
}

// Appender writes to one partition's stream. It is not safe for concurrent use, and has at most one append in flight.
type Appender struct {
	keys  Keys
	enc   encoder
	sizes sizeTracker
	marks markWriter
	large atomic.Bool // see HasLargeEntries

	// An append's reply can arrive before its last write has returned, and the next append may use another connection.
	writing sync.Mutex // guards buf
	buf     []byte
}

// NewAppender returns an appender for the partition of keys.
func NewAppender(keys Keys) *Appender {
	return &Appender{keys: keys, enc: newEncoder(keys.Stream)}
}

// largeEntryBytes is the size from which two entries cost a fence more than last_id.lua does.
const largeEntryBytes = 64 << 10

// HasLargeEntries returns the value for FenceRequest.LargeEntries. It is safe for concurrent use.
func (ap *Appender) HasLargeEntries() bool { return ap.large.Load() }

// An append is encoded and written in chunks, so that the buffer stays small and Redis can read while the rest is being
// encoded.
const (
	writeChunkBytes = 128 << 10
	maxKeptBuffer   = 1 << 20 // a buffer that grew beyond this for a large record is not reused
)

// errShortSource means that a source has fewer records than its Count. A validated batch never causes it.
var errShortSource = errors.New("append source ended early")

// Send sends a as one MULTI on c. done is called exactly once, with nil, with a *RefusedError or ErrNotSent if nothing
// was applied, or with ErrUnknownOutcome.
func (ap *Appender) Send(c redisio.Conn, a *Append, done func(error)) {
	if len(a.Sources) > 0 && a.Sources[0].Marker != nil {
		ap.sendMarkers(c, a, done)
		return
	}
	others := 2 + len(a.Dictionaries) + a.extraStateCommands()
	if a.referenced() > 0 || a.inline() {
		others++
	}
	reply := &appendReply{entries: a.entries(), others: others, foundEnd: &a.FoundEnd, done: done}
	c.Send(func(w io.Writer) error { return ap.encode(w, a) }, reply)
}

func (ap *Appender) encode(w io.Writer, a *Append) (err error) {
	ap.writing.Lock()
	defer ap.writing.Unlock()

	// The records and the producers' state are in one MULTI. Otherwise a crash between them would leave records whose
	// retry the next leader does not recognise. The HGET shows whether this server has the previous append.
	dst := append(ap.buf[:0], "*1\r\n$5\r\nMULTI\r\n"...)
	dst = resp.AppendCommand(dst, "HGET", ap.keys.State(a.Token), "last")
	for i := range a.Dictionaries {
		dst = ap.encodeDictionary(dst, &a.Dictionaries[i])
	}

	ap.enc.begin(a.Ms, a.Base)
	ap.sizes.begin(ID{a.Ms, uint64(a.Base)})
	var r record.Record
	end := a.Base
	for i := range a.Sources {
		s := &a.Sources[i]
		if s.Gap > 0 {
			ap.skipTo(end + s.Gap)
		}
		end += s.offsets()
		if s.singleEntry() {
			dst, err = ap.encodeSingleEntry(w, dst, s, ID{a.Ms, SeqBefore(end)})
		} else {
			dst, err = ap.encodeRecords(w, dst, s, &r)
		}
		if err != nil {
			return err
		}
	}

	if bytes := a.referenced(); bytes > 0 {
		dst = resp.AppendCommand(dst, "HINCRBY", ap.keys.Segments, referencedField, redisio.Decimal(bytes))
	} else if a.inline() {
		dst = ap.encodeInlineMark(dst)
	}

	// MULTI has no rollback: Redis runs this HSET even if it has rejected the XADDs of a replaced leader. That is
	// harmless because the key contains the token, and the successor's fence has moved the state to another key.
	dst = ap.encodeState(dst, a)
	ap.large.Store(ap.sizes.after.largest() >= largeEntryBytes)
	_, err = w.Write(append(dst, "*1\r\n$4\r\nEXEC\r\n"...))
	ap.buf = dst
	if cap(dst) > maxKeptBuffer {
		ap.buf = nil
	}
	return err
}

// skipTo sets the offset of the next entry.
func (ap *Appender) skipTo(offset int64) {
	ap.sizes.next.Seq = uint64(offset)
	ap.enc.begin(ap.sizes.next.Ms, offset)
}

// encodeRecords appends one XADD per record to dst, which it may flush to w.
func (ap *Appender) encodeRecords(w io.Writer, dst []byte, s *Source, r *record.Record) (_ []byte, err error) {
	ap.enc.setTxn(s.Txn)
	for range s.Count {
		if !s.Records.Next(r) {
			return nil, errShortSource
		}
		if s.Holes > 0 {
			ap.skipTo(r.Offset)
		}
		before := len(dst)
		dst = ap.enc.record(dst, r, s.WithTime)
		ap.sizes.add(ap.enc.replySize(len(dst) - before))
		dst, err = flushChunk(w, dst)
		if err != nil {
			return nil, err
		}
	}
	return dst, nil
}

// encodeDictionary appends the HSET of one dictionary. A delayed copy of this command is harmless, because an id names
// the same dictionary for as long as the topic exists.
func (ap *Appender) encodeDictionary(dst []byte, d *Dictionary) []byte {
	id := strconv.FormatUint(uint64(d.ID), 10)
	dst = resp.AppendArray(dst, 4)
	dst = resp.AppendBulk(dst, "HSET")
	dst = resp.AppendBulk(dst, ap.keys.Dictionaries)
	dst = resp.AppendBulk(dst, id)
	return resp.AppendBulk(dst, d.Blob)
}

// DictionaryUsedField is the prefix of the state fields that hold the offset at which the log last switched to each
// dictionary. They are not in the dictionaries hash, where a delayed append under an old token could lower them.
const DictionaryUsedField = "d:"

// extraStateCommands is how many more HSETs than one the fields need. Each producer in an append adds several fields.
func (a *Append) extraStateCommands() int { return max(len(a.Fields)-1, 0) / resp.ItemsPerCommand }

// encodeState appends the HSETs of the state fields that accompany the records.
func (ap *Appender) encodeState(dst []byte, a *Append) []byte {
	fields := a.Fields
	for range a.extraStateCommands() {
		dst = resp.AppendArray(dst, 2+2*resp.ItemsPerCommand)
		dst = resp.AppendBulk(resp.AppendBulk(dst, "HSET"), ap.keys.State(a.Token))
		for _, f := range fields[:resp.ItemsPerCommand] {
			dst = resp.AppendBulk(resp.AppendBulk(dst, f.Name), f.Value)
		}
		fields = fields[resp.ItemsPerCommand:]
	}
	dst = resp.AppendArray(dst, 10+2*len(fields)+2*len(a.Dictionaries))
	dst = resp.AppendBulk(dst, "HSET")
	dst = resp.AppendBulk(dst, ap.keys.State(a.Token))
	dst = resp.AppendBulk(dst, "exp")
	dst = resp.AppendBulk(dst, strconv.FormatUint(a.Expiry, 10))
	dst = resp.AppendBulk(dst, "last")
	dst = resp.AppendBulk(dst, a.Last().String())
	dst = resp.AppendBulk(dst, SizesField)
	dst = resp.AppendBulk(dst, ap.sizes.encoded())
	dst = resp.AppendBulk(dst, entriesField)
	dst = resp.AppendBulk(dst, ap.marks.add(a, a.entries()))
	for _, f := range fields {
		dst = resp.AppendBulk(dst, f.Name)
		dst = resp.AppendBulk(dst, f.Value)
	}
	for i := range a.Dictionaries {
		d := &a.Dictionaries[i]
		dst = resp.AppendBulk(dst, DictionaryUsedField+strconv.FormatUint(uint64(d.ID), 10))
		dst = resp.AppendBulk(dst, strconv.FormatInt(d.From, 10))
	}
	return dst
}

// appendReply parses the reply to an append: +OK, +QUEUED for each command, and EXEC's results.
type appendReply struct {
	entries  int
	others   int    // number of commands other than XADD
	foundEnd *int64 // if set, the first result is the id of the previous append's last entry
	done     func(error)
}

func (ar *appendReply) Lost(err error) {
	if !errors.Is(err, redisio.ErrNotSent) {
		err = fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
	}
	ar.done(err)
}

func (ar *appendReply) Read(r *resp.Reader) error {
	outcome, err := ar.read(r)
	if err != nil {
		return err
	}
	ar.done(outcome)
	return nil
}

var queued = []byte("+QUEUED\r\n")

func (ar *appendReply) read(r *resp.Reader) (outcome, err error) {
	multi, err := r.Line()
	if err != nil {
		return nil, err
	}
	multiErr := ""
	if string(multi) != "+OK" {
		multiErr = string(multi)
	}
	refusal := ""
	for range ar.entries + ar.others {
		if bytes.HasPrefix(r.Buffered(), queued) {
			r.Discard(len(queued))
			continue
		}
		line, err := r.Line()
		if err != nil {
			return nil, err
		}
		if string(line) != "+QUEUED" && refusal == "" {
			refusal = string(line)
		}
	}
	return ar.exec(r, multiErr, refusal)
}

func (ar *appendReply) exec(r *resp.Reader, multiErr, refusal string) (outcome, err error) {
	line, err := r.Line()
	if err != nil {
		return nil, err
	}
	switch {
	case multiErr != "": // the commands ran without a transaction, so the length of their replies is unknown
		return nil, fmt.Errorf("%w: MULTI returned %q", resp.ErrProtocol, multiErr)
	case bytes.HasPrefix(line, []byte("-EXECABORT")):
		return execAbortError(string(line[1:]), refusal), nil
	case len(line) > 0 && line[0] == '-' && redisio.NotServed(resp.Error(line[1:])): // Cluster discards the transaction
		return execAbortError(string(line[1:]), ""), nil
	case len(line) == 0 || line[0] != '*':
		return fmt.Errorf("%w: EXEC returned %q", ErrUnknownOutcome, line), nil
	}
	n, ok := resp.ParseInt(line[1:])
	if !ok || n > int64(ar.entries+ar.others) {
		return nil, fmt.Errorf("%w: EXEC returned %q", resp.ErrProtocol, line)
	}
	ids := 0
	for i := range n {
		if i == 0 && ar.foundEnd != nil {
			*ar.foundEnd, err = readEnd(r)
			if err != nil {
				return nil, err
			}
			continue
		}
		kind, err := skipResult(r)
		if err != nil {
			return nil, err
		}
		switch kind {
		case '$':
			ids++
		case '-':
			return ar.drain(r, n-1-i)
		}
	}

	// Only an id for every entry proves success. A part of the append may be stored, which the next fence removes.
	if ids != ar.entries || n != int64(ar.entries+ar.others) {
		return fmt.Errorf("%w: %d of %d entries have an id", ErrUnknownOutcome, ids, ar.entries), nil
	}
	return nil, nil
}

// readEnd reads an entry id and returns the offset after it, or -1 for any other reply.
func readEnd(r *resp.Reader) (int64, error) {
	v, err := r.Value()
	if id, ok := parseIDBytes([]byte(v.Str)); ok {
		return EndOffset(id.Seq), err
	}
	return -1, err
}

// drain discards the rest of EXEC's results after an error among them.
func (ar *appendReply) drain(r *resp.Reader, left int64) (outcome, err error) {
	for range left {
		if _, err := skipResult(r); err != nil {
			return nil, err
		}
	}
	return fmt.Errorf("%w: a command of EXEC failed", ErrUnknownOutcome), nil
}

// skipResult discards one of EXEC's results and returns its RESP type: '$' for an entry id, 0 for null.
func skipResult(r *resp.Reader) (byte, error) {
	b := r.Buffered()
	// Fast path for an id of 10 to 99 characters.
	if len(b) >= 5 && b[0] == '$' && isDigit(b[1]) && isDigit(b[2]) && b[3] == '\r' && b[4] == '\n' {
		n := int(b[1]-'0')*10 + int(b[2]-'0')
		if end := 5 + n + 2; len(b) >= end && b[end-2] == '\r' && b[end-1] == '\n' {
			r.Discard(end)
			return '$', nil
		}
	}
	v, err := r.Value()
	if v.Null {
		return 0, err
	}
	return v.Kind, err
}

func isDigit(c byte) bool { return c-'0' <= 9 }

// execAbortError returns the error for an EXECABORT. The cause is the first refused command, if there was one, and
// otherwise in the reply's own text.
func execAbortError(abort, refusal string) error {
	message := strings.TrimPrefix(refusal, "-")
	if message == "" {
		_, message, _ = strings.Cut(abort, "because of: ")
	}
	if message == "" {
		message = abort
	}
	return &redisio.RefusedError{Code: resp.Error(message).Code(), Message: message}
}
