package redisstream

import (
	"bytes"
	"slices"
	"strconv"
)

// SizesField is the field of the state hash that holds the size profile.
const SizesField = "sizes"

const (
	// chunkBytes bounds a chunk: consecutive entries that take at most this much in a reply, or one larger entry.
	chunkBytes = 1 << 20
	// maxRuns bounds a profile, which every append writes. The oldest runs are merged first.
	maxRuns = 8
)

// sizeRun describes consecutive chunks with entries of similar size. Any count consecutive entries of a run touch at
// most two chunks, so they take at most 2*chunkBytes.
type sizeRun struct {
	last    ID  // of its last entry; it begins after the previous run
	count   int // entries of its shortest chunk; 0 if the sizes are unknown
	largest int // bytes of its largest entry
}

// merge returns a run that describes both r and the following run.
func (r sizeRun) merge(next sizeRun) sizeRun {
	return sizeRun{next.last, min(r.count, next.count), max(r.largest, next.largest)}
}

// sizeProfile summarizes the entry sizes of a whole log in constant space, so that readers can choose a COUNT for
// XRANGE that bounds the reply in bytes (docs/adr/redis-access.md). Copies are independent: runs is never changed in
// place.
type sizeProfile struct {
	runs      []sizeRun
	open      sizeRun // the unfinished chunk
	openBytes int
}

// end is the offset after the last entry described.
func (p *sizeProfile) end() int64 {
	if p.open.count == 0 {
		return 0
	}
	return EndOffset(p.open.last.Seq)
}

// largest returns the bytes of the largest entry described.
func (p *sizeProfile) largest() int {
	largest := p.open.largest
	for _, r := range p.runs {
		largest = max(largest, r.largest)
	}
	return largest
}

// continueAt prepares for the entry with this id. Entries before it that the profile has not seen become an unknown
// run.
func (p *sizeProfile) continueAt(first ID) {
	base := int64(first.Seq)
	if base < p.end() { // the log was truncated
		*p = sizeProfile{}
	}
	if base > p.end() {
		p.closeChunk()
		p.push(sizeRun{last: ID{first.Ms, first.Seq - 1}})
	}
}

// add describes the next entry.
func (p *sizeProfile) add(id ID, size int) {
	if p.openBytes+size > chunkBytes {
		p.closeChunk()
	}
	p.open = sizeRun{id, p.open.count + 1, max(p.open.largest, size)}
	p.openBytes += size
}

func (p *sizeProfile) closeChunk() {
	if p.open.count > 0 {
		p.push(p.open)
	}
	p.open, p.openBytes = sizeRun{}, 0
}

func (p *sizeProfile) push(r sizeRun) {
	runs := slices.Clone(p.runs)
	if i := len(runs) - 1; i >= 0 && max(runs[i].count, r.count) <= 2*min(runs[i].count, r.count) {
		runs[i] = runs[i].merge(r)
	} else {
		runs = append(runs, r)
	}
	if len(runs) > maxRuns {
		runs[1] = runs[0].merge(runs[1])
		runs = runs[1:]
	}
	p.runs = runs
}

// readLimit is how far one XRANGE may go.
type readLimit struct {
	last  ID
	count int  // 0 if the sizes are unknown
	mean  int  // estimated bytes of an entry
	whole bool // count covers all entries up to last
}

// limit returns the limit of a read that begins after an id, or at it. In a compacted log the entries of a reply may
// come from any number of chunks, so only the largest entry bounds it. ok is false beyond the end of the profile.
func (p *sizeProfile) limit(from ID, inclusive, compacted bool) (l readLimit, ok bool) {
	reaches := func(r sizeRun) bool {
		if r.last == from {
			return inclusive
		}
		return r.last.After(from)
	}
	if i := slices.IndexFunc(p.runs, reaches); i >= 0 {
		r := p.runs[i]
		if r.count == 0 {
			return readLimit{}, true
		}
		l = readLimit{last: r.last, count: r.count, mean: chunkBytes / r.count}
		if compacted {
			l.count = max(1, 2*chunkBytes/r.largest)
		}
		return l, true
	}
	if p.open.count > 0 && reaches(p.open) {
		return readLimit{last: p.open.last, count: p.open.count, mean: p.openBytes / p.open.count, whole: true}, true
	}
	return readLimit{}, false
}

// appendText appends "<last id> <count> <largest> " for each run and for the open chunk, then the open chunk's bytes.
func (p *sizeProfile) appendText(dst []byte) []byte {
	for _, r := range p.runs {
		dst = r.appendText(dst)
	}
	return strconv.AppendInt(p.open.appendText(dst), int64(p.openBytes), 10)
}

func (r sizeRun) appendText(dst []byte) []byte {
	dst = append(r.last.Append(dst), ' ')
	dst = append(strconv.AppendInt(dst, int64(r.count), 10), ' ')
	return append(strconv.AppendInt(dst, int64(r.largest), 10), ' ')
}

// parseSizeProfile reverses appendText. Invalid text gives the empty profile, with which reads are slower but correct.
func parseSizeProfile(text string) sizeProfile {
	words := bytes.SplitN([]byte(text), []byte{' '}, 3*(maxRuns+1)+1)
	if len(words) < 4 || len(words)%3 != 1 {
		return sizeProfile{}
	}
	valid := true
	number := func(word []byte) int {
		n, ok := parseUint(word)
		valid = valid && ok && n < 1<<30
		return int(n)
	}
	var runs []sizeRun
	for ; len(words) > 1; words = words[3:] {
		id, ok := parseIDBytes(words[0])
		r := sizeRun{id, number(words[1]), number(words[2])}
		valid = valid && ok && (r.count == 0 || r.largest > 0)
		runs = append(runs, r)
	}
	p := sizeProfile{runs: runs[:len(runs)-1], open: runs[len(runs)-1], openBytes: number(words[0])}
	if !valid {
		return sizeProfile{}
	}
	return p
}

// sizeTracker maintains an Appender's size profile. If an append fails, the next one starts at the same offset, and the
// profile is rolled back.
type sizeTracker struct {
	before, after sizeProfile // without and with the latest append
	next          ID
	text          []byte
}

func (t *sizeTracker) begin(first ID) {
	if t.after.end() <= int64(first.Seq) {
		t.before = t.after
	}
	t.after, t.next = t.before, first
	t.after.continueAt(first)
}

func (t *sizeTracker) add(size int) {
	t.after.add(t.next, size)
	t.next.Seq++
}

// encoded returns the value of SizesField, valid until the next call.
func (t *sizeTracker) encoded() []byte {
	t.text = t.after.appendText(t.text[:0])
	return t.text
}

// RestoreSizes continues the size profile that a takeover found in SizesField; stored is empty if there was none.
func (ap *Appender) RestoreSizes(stored string) {
	profile := parseSizeProfile(stored)
	ap.sizes = sizeTracker{before: profile, after: profile}
}
