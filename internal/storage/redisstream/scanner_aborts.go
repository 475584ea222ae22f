package redisstream

import (
	"context"
	"errors"
)

// AbortReader reads the abort index, as Store.Aborts does.
type AbortReader interface {
	Aborts(ctx context.Context, keys Keys, from, end int64) (list []Abort, covered int64, err error)
}

// abortWindow is the part of the abort index that a Scanner has in memory.
type abortWindow struct {
	reader AbortReader // nil if the partition has no aborts
	set    AbortSet
	end    int64 // set is complete below this offset
	paused bool  // the page reached end; the next Read repeats its rest
}

// TrackAborts enables Aborted, for a scan that ends at or below the status's last stable offset. The scan then
// skips offsets that leave Redis meanwhile. A partition without aborts costs no command.
func (s *Scanner) TrackAborts(r AbortReader, status *PartitionStatus) {
	if status.OldestAbort > 0 {
		s.aborts.reader = r
	}
}

// Aborted reports whether an entry of the latest Read holds aborted records. A reference must be resolved first.
func (s *Scanner) Aborted(e *Entry) bool {
	if !e.Txn.Transactional {
		return false
	}
	_, aborted := s.aborts.set.Find(e.Txn.ProducerID, e.FirstOffset)
	return aborted
}

func (w *abortWindow) lacks(offset int64) bool { return w.reader != nil && offset >= w.end }

// loadAborts moves the window to the scanner's next offset.
func (s *Scanner) loadAborts(ctx context.Context) error {
	s.aborts.paused = false
	for w := &s.aborts; w.lacks(s.Next) && s.Next < s.End; {
		switch list, covered, err := w.reader.Aborts(ctx, s.Keys, s.Next, s.End); {
		case errors.Is(err, ErrNotLocal):
			s.Next = min(covered, s.End)
		case err != nil:
			return err
		default:
			w.set, w.end = NewAbortSet(list), covered
		}
	}
	return nil
}
