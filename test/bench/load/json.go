package load

import (
	"fmt"
	"math/rand/v2"
)

var (
	levels   = []string{"INFO", "INFO", "INFO", "WARN", "ERROR"}
	services = []string{"checkout", "inventory", "payment", "shipping", "catalog"}
	statuses = []string{"created", "paid", "packed", "shipped", "delivered", "returned"}
	cities   = []string{"Berlin", "Paris", "Madrid", "Vienna", "Lisbon", "Prague", "Warsaw", "Dublin"}
	articles = []string{
		"steel bottle", "wool blanket", "desk lamp", "coffee grinder", "garden chair", "rain jacket", "notebook",
	}
)

// NewJSON makes JSON order events of size bytes. Names and words repeat; ids, amounts and times do not. It prepares the
// given number of events, up to 4 MiB, which is more than a codec sees at once. They are then used again.
func NewJSON(size, events int, seed uint64) *Content {
	random := rand.New(rand.NewPCG(seed, seed))
	count := max(min(events, 4<<20/max(size, 1)), 1)
	c := &Content{block: make([]byte, 0, count*size), size: size}
	add := appendEvent
	if size < fullEventBytes {
		add = appendShortEvent
	}
	for n := range count {
		c.block = add(c.block, n, len(c.block)+size, random)
	}
	return c
}

// fullEventBytes is a size in which all fields of an event fit.
const fullEventBytes = 200

// appendShortEvent is appendEvent with few enough fields for 100 bytes.
func appendShortEvent(dst []byte, n, end int, r *rand.Rand) []byte {
	dst = fmt.Appendf(dst, `{"order":%d,"customer":"c-%06d","status":"%s","city":"%s"`,
		7_000_000+n, r.IntN(1_000_000), statuses[r.IntN(len(statuses))], cities[r.IntN(len(cities))])
	return endWithNote(dst, end, r)
}

// appendEvent appends one event so that dst has length end. The event is truncated if it does not fit.
func appendEvent(dst []byte, n, end int, r *rand.Rand) []byte {
	pick := func(words []string) string { return words[r.IntN(len(words))] }
	dst = fmt.Appendf(dst,
		`{"ts":"2026-03-%02dT%02d:%02d:%02d.%03dZ","level":"%s","service":"%s","order":%d,"customer":"c-%06d","status":"%s","city":"%s","items":[`,
		1+n/86400%28, n/3600%24, n/60%60, n%60, r.IntN(1000), pick(levels), pick(services), 7_000_000+n,
		r.IntN(1_000_000), pick(statuses), pick(cities))
	const tail = len(`],"note":""}`)
	for i := 0; ; i++ {
		item := fmt.Sprintf(`{"sku":"SKU-%05d","name":"%s","quantity":%d,"price":%d.%02d,"warehouse":"%s"}`,
			r.IntN(5000), pick(articles), 1+r.IntN(9), r.IntN(200), r.IntN(100), pick(cities))
		if i > 0 {
			item = "," + item
		}
		if len(dst)+len(item)+tail > end {
			break
		}
		dst = append(dst, item...)
	}
	return endWithNote(append(dst, ']'), end, r)
}

// endWithNote closes an event with a field of random letters, so that dst has length end.
func endWithNote(dst []byte, end int, r *rand.Rand) []byte {
	dst = append(dst, `,"note":"`...)
	for len(dst) < end-2 {
		dst = append(dst, "abcdefghijklmnopqrstuvwxyz"[r.IntN(26)])
	}
	return append(dst[:max(end-2, 0)], `"}`...)
}
