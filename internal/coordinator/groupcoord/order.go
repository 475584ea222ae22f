package groupcoord

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
)

// A commit that is stored again, from a backup or from memory, must not replace a newer one. Two rules order commits
// however the brokers' clocks differ:
//
//  1. In one history of Redis, a partition's commits rise by commit time, and then by offset.
//  2. No commit has a time below that of its claim's token, and Redis lists the claims that have committed.
//
// After Redis went back in time, rule 2 tells which commits may come from a claim that the saved commit never met. Rule 1
// orders the rest, because a claim that goes on remembers its lost commits.

// maxWriters bounds a group's Writers. write.lua has the same number.
const maxWriters = 32

// Writers are the latest claims that have stored offsets of a group, newest first.
type Writers []Token

func parseWriters(text string) (w Writers) {
	for word := range strings.FieldsSeq(text) {
		if token, err := strconv.ParseUint(word, 10, 64); err == nil {
			w = append(w, Token(token))
		}
	}
	return w
}

// ms returns the lowest commit time under the claim.
func (t Token) ms() int64 { return int64(t / 1000) }

// ForkFrom compares the writers that Redis lists with those that were known when commits were saved.
func (w Writers) ForkFrom(known Writers) Fork {
	fork := Fork(math.MaxInt64)
	for _, token := range w {
		displaced := len(known) >= maxWriters && token < known[len(known)-1]
		if displaced || slices.Contains(known, token) {
			return fork
		}
		fork = Fork(token.ms())
	}

	if len(w) >= maxWriters { // further unknown ones may have been displaced
		return 0
	}
	return fork
}

// Fork is the commit time from which on a group's offsets in Redis may be newer than all saved ones.
type Fork int64

// Outdated reports whether the offset in Redis is known to have been committed before a saved one.
func (f Fork) Outdated(stored, saved *Offset) bool {
	return stored.CommitMs < int64(f) && compareCommits(stored, saved) < 0
}

func compareCommits(a, b *Offset) int {
	return cmp.Or(cmp.Compare(a.CommitMs, b.CommitMs), cmp.Compare(a.Offset, b.Offset))
}

// orderCommits raises the commit times of a batch as far as the rules demand.
func (e *entry) orderCommits(batch []*op) {
	for _, o := range batch {
		for i := range o.set {
			e.orderCommit(&o.set[i])
		}
		if o.pending == nil {
			continue
		}
		for i := range o.pending.Added {
			e.orderCommit(&o.pending.Added[i].Offset)
		}
	}
}

// orderCommit also puts a commit after the partition's pending offsets, which must never replace a later one.
func (e *entry) orderCommit(o *Offset) {
	last := e.offsets[o.TopicPartition]
	o.CommitMs = max(o.CommitMs, last.CommitMs, e.token.ms())
	if compareCommits(o, &last) < 0 {
		o.CommitMs++
	}

	for _, p := range e.pending[o.TopicPartition] {
		o.CommitMs = max(o.CommitMs, p.CommitMs+1)
	}
}
