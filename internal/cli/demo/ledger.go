package demo

import (
	"sync"
	"time"
)

// Tally compares the records that the producer and the consumer have seen.
type Tally struct {
	Acknowledged int64
	Read         int64         // of the acknowledged records
	Repeated     int64         // reads of a record that was read before
	LongestWait  time.Duration // for an acknowledgement
}

// ledger follows each record by its number, so that a repeated one cannot make up for a lost one. It is safe for
// concurrent use.
type ledger struct {
	mu           sync.Mutex
	acknowledged bitSet
	read         bitSet
	sum          Tally
}

func (l *ledger) noteAcknowledged(number int64, waited time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acknowledged.add(number)
	l.sum.Acknowledged++
	l.sum.LongestWait = max(l.sum.LongestWait, waited)
	if l.read.has(number) { // the consumer can be faster than the acknowledgement
		l.sum.Read++
	}
}

func (l *ledger) noteRead(number int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.read.has(number) {
		l.sum.Repeated++
		return
	}
	l.read.add(number)
	if l.acknowledged.has(number) {
		l.sum.Read++
	}
}

func (l *ledger) tally() Tally {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sum
}

// bitSet is a set of numbers from 0 on.
type bitSet []uint64

func (s *bitSet) add(n int64) {
	for int64(len(*s)) <= n/64 {
		*s = append(*s, 0)
	}
	(*s)[n/64] |= 1 << (n % 64)
}

func (s bitSet) has(n int64) bool { return n/64 < int64(len(s)) && s[n/64]&(1<<(n%64)) != 0 }
