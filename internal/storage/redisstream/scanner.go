package redisstream

import (
	"cmp"
	"context"
)

// PageReader reads pages of entries, as Store.ReadPage does.
type PageReader interface {
	ReadPage(ctx context.Context, keys Keys, cache *SizeCache, q PageRequest, sink EntrySink) (Page, error)
}

// Scanner passes the entries with offsets in [Next, End) to Take, in order and once each, one stream of a partition
// after the other. It skips foreign entries. A batch that straddles Next or End is passed whole. It is not safe for
// concurrent use.
type Scanner struct {
	Keys      Keys
	Next, End int64
	// Take reports whether it took the entry and wants more. It runs while a connection is held.
	Take func(e *Entry) bool
	// PageBytes is the reply size to aim at; 0 means the package's PageBytes.
	PageBytes int

	// Stopped is set when an entry at or after End was found, or Take refused one.
	Stopped bool
	// Seen is set when the current stream has returned any entry.
	Seen bool

	sizes  SizeCache
	stream string
	from   ID
	err    error
	aborts abortWindow
}

// Open positions the scanner at the first entry of a stream with an id of at least from.
func (s *Scanner) Open(stream string, from ID) {
	s.stream, s.from = stream, from
	s.Seen, s.Stopped = false, false
}

// Renamed makes the scanner continue in the same stream under its new name.
func (s *Scanner) Renamed(stream string) { s.stream = stream }

// Read reads one page and reports whether the stream may have more to take.
func (s *Scanner) Read(ctx context.Context, r PageReader) (more bool, err error) {
	if err := s.loadAborts(ctx); err != nil {
		return false, err
	}
	q := PageRequest{
		Stream: s.stream, From: s.from, Inclusive: !s.Seen, Bytes: cmp.Or(s.PageBytes, PageBytes), Background: true,
	}
	page, err := r.ReadPage(ctx, s.Keys, &s.sizes, q, s)
	if err = cmp.Or(err, s.err); err != nil {
		return false, err
	}
	return (page.Entries > 0 || s.aborts.paused) && !s.Stopped && s.Next < s.End, nil
}

// PutEntry implements EntrySink.
func (s *Scanner) PutEntry(e *Entry) bool {
	if s.Stopped || s.aborts.paused {
		return false
	}
	if next := max(s.Next, e.FirstOffset); s.aborts.lacks(next) && e.FirstOffset < s.End && !e.Skipped(s.Next) {
		s.Next = next
		s.aborts.paused = true
		return false
	}
	s.from, s.Seen = e.ID, true
	if e.Skipped(s.Next) {
		return true
	}
	if e.FirstOffset < s.End {
		s.err = e.Err()
		if s.err == nil && s.Take(e) {
			s.Next = e.LastOffset + 1
			return true
		}
	}
	s.Stopped = true
	return false
}
