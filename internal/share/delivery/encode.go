package delivery

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// ErrCorrupt is a stored window that cannot be decoded.
var ErrCorrupt = errors.New("corrupt share state; reset the group's offsets")

// NoLeaderEpoch is the leader epoch of a window that no leader has written.
const NoLeaderEpoch = -1

// Stored is a decoded window. Locks are not stored: their records are available, and their delivery does not count.
type Stored struct {
	*Window
	// LeaderEpoch is the partition's when the window was written. It tells which records a rewound log has lost.
	LeaderEpoch int32
	// Locked is how many records were acquired at that time.
	Locked int64
}

// maxOffset leaves room for arithmetic on decoded offsets.
const maxOffset = math.MaxInt64 / 2

// ValidStart reports whether a window can begin at offset.
func ValidStart(offset int64) bool { return offset >= 0 && offset <= maxOffset }

// Encode returns the stored form: the start offset, the leader epoch, the acquired records and the redeliveries,
// followed by a word for each span. "120 7 0 3 2a1 498d0" has two available records that were delivered once, and then
// 498 that are done.
func (w *Window) Encode(leaderEpoch int32) string {
	b := strconv.AppendInt(make([]byte, 0, 64+8*len(w.spans)), w.start, 10)
	for _, n := range []int64{int64(leaderEpoch), w.InFlight(), w.redeliveries} {
		b = strconv.AppendInt(append(b, ' '), n, 10)
	}
	unlocked := Window{spans: make([]span, len(w.spans))}
	for i, s := range w.spans {
		if s.state == acquired {
			s.status = status{state: available, count: s.count - 1}
		}
		s.cohort = cohort{}
		unlocked.spans[i] = s
	}
	unlocked.normalize()
	for _, s := range unlocked.spans {
		b = append(strconv.AppendInt(append(b, ' '), s.length(), 10), byte(s.state))
		b = strconv.AppendInt(b, int64(s.count), 10)
	}
	return string(b)
}

// Decode reads what Encode wrote.
func Decode(text string) (Stored, error) {
	const headerWords = 4
	words := strings.Split(text, " ")
	if len(words) < headerWords {
		return Stored{}, fmt.Errorf("%w: %.40q has no header", ErrCorrupt, text)
	}
	start, err1 := strconv.ParseInt(words[0], 10, 64)
	epoch, err2 := strconv.ParseInt(words[1], 10, 32)
	locked, err3 := strconv.ParseUint(words[2], 10, 62)
	redeliveries, err4 := strconv.ParseUint(words[3], 10, 62)
	if errors.Join(err1, err2, err3, err4) != nil || !ValidStart(start) {
		return Stored{}, fmt.Errorf("%w: %.40q has an invalid header", ErrCorrupt, text)
	}
	w := &Window{start: start, redeliveries: int64(redeliveries)}
	for _, word := range words[headerWords:] {
		s, ok := decodeSpan(word, w.end())
		if !ok {
			return Stored{}, fmt.Errorf("%w: invalid range %.40q", ErrCorrupt, word)
		}
		w.spans = append(w.spans, s)
	}
	w.normalize()

	// As in Kafka, each stored range becomes a cohort.
	for i := range w.spans {
		if s := &w.spans[i]; s.count > 0 {
			s.cohort = cohort{s.first, s.length()}
		}
	}
	return Stored{w, int32(epoch), int64(locked)}, nil
}

func decodeSpan(word string, first int64) (span, bool) {
	at := strings.IndexAny(word, string([]state{available, rejected, exhausted, done}))
	if at < 0 {
		return span{}, false
	}
	length, err1 := strconv.ParseUint(word[:at], 10, 62)
	count, err2 := strconv.ParseUint(word[at+1:], 10, 14)
	s := span{first: first, last: first + int64(length) - 1, status: status{state: state(word[at]), count: int16(count)}}
	return s, err1 == nil && err2 == nil && length > 0 && ValidStart(s.last+1) && (s.state != done || count == 0)
}
