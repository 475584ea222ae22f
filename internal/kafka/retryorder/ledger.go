package retryorder

// ledger numbers refused records in the order in which they first arrived, which is the producer's order. Equal
// records of one millisecond share a number.
type ledger struct {
	numbers  map[recordID]int32
	refusals []*Attempt // by number: the latest refused batch with that record, or nil once it is finished
	next     int32      // the oldest record that has not been admitted again
}

func newLedger() *ledger { return &ledger{numbers: map[recordID]int32{}} }

func (l *ledger) size() int32 { return int32(len(l.refusals)) }

// add records a refused batch, and returns how many of its records were known.
func (l *ledger) add(a *Attempt, ids []recordID) (known int) {
	for _, id := range ids {
		if number, ok := l.numbers[id]; ok {
			l.refusals[number] = a
			known++
			continue
		}

		l.numbers[id] = l.size()
		l.refusals = append(l.refusals, a)
	}
	return known
}

// finish marks records that the client will not send again. If an earlier retry fails, next moves back before them.
func (l *ledger) finish(from, to int32) { clear(l.refusals[from:to]) }

// due returns the first record from a number on that is not finished, or the ledger's size.
func (l *ledger) due(number int32) int32 {
	for number < l.size() && l.refusals[number] == nil {
		number++
	}
	return number
}

// follow returns the value of next after a batch. If the batch would overtake a record, it returns that record's
// refusal instead.
//
// Every record counts, not only the first. A client that has seen the first of two refusals fills its retry up with
// new records, which would overtake the second batch.
func (l *ledger) follow(ids []recordID) (next int32, overtaken *Attempt) {
	next = l.due(l.next)
	for _, id := range ids {
		number, known := l.numbers[id]
		switch {
		case next == l.size():
			return next, nil
		case !known || number > next:
			return l.next, l.refusals[next]
		case number == next:
			next = l.due(next + 1)
		}
	}
	return next, nil
}
