package life

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// The topics. Only profiles is created with compaction.
const orders, events, profiles = "orders", "events", "profiles"

// model is what the installation must hold, by topic name.
type model map[string]*topic

type topic struct {
	name       string
	created    time.Time // or restored by itself
	partitions []*partition
	customers  []string // of the records that producers write, each with one key
	prefix     string   // of Kafka's columns
	layout     string
	policy     string // cleanup.policy

	tiered      bool
	history     bool
	compacting  bool // compaction has just begun, so the table may still have superseded rows
	dropsValues bool // the history may lack values. That stays true, because a dropped value never returns.

	hasViews bool
	// finalBelow is the first period of the topic's rollup that cannot have an expired record.
	finalBelow int64
}

type partition struct {
	records    []record // by offset
	logStart   int64
	tableStart int64 // below logStart only with a history
	trimmed    int64 // the highest offset of DeleteRecords
	// expendable is the offset up to which korvet may raise the log start by itself, since those records have expired
	// or were in a table that was deleted.
	expendable int64
}

// record is an acknowledged record whose transaction, if any, has not been aborted.
type record struct {
	offset      int64
	n           int64 // unique among all records
	customer    string
	tombstone   bool
	transaction int // 0 if it has none
	sent        time.Time
	posted      int64 // the timestamp that a broker gave it, if it came over HTTP

	doubtful bool // a commit had no response, or a backup was under way: see resolve
	deleted  bool // SQL has just deleted it
	// hidden is set if compaction, which has since ended, has taken its row from the table.
	hidden bool
	// spare is set if a later record has superseded it under a compaction that may or may not have removed it.
	spare bool
}

func (r *record) timestamp() int64 { return cmp.Or(r.posted, 1_700_000_000_000+r.n) }

// key stands for the customer without naming them, because tombstones keep their keys after an erasure. Over HTTP
// the key is a field of the value, and those customers are never erased.
func (r *record) key() string {
	if r.posted != 0 {
		return r.customer
	}
	return "key" + strings.TrimPrefix(r.customer, "customer")
}

// value has a field that is named like one of Kafka's columns, so that the column prefix matters. It also has an object,
// which is a struct in an auto table.
func (r *record) value() []byte {
	if r.tombstone {
		return nil
	}
	return fmt.Appendf(nil, `{"n":%d,"customer":%q,"timestamp":%d,"visit":{"n":%[1]d,"on":"2026-01-31"}}`, r.n, r.customer, -r.n)
}

func (t *topic) compacted() bool { return t.policy != "delete" }

func (m model) topics() []*topic {
	var list []*topic
	for _, name := range slices.Sorted(maps.Keys(m)) {
		list = append(list, m[name])
	}
	return list
}

func (m model) clone() model {
	c := model{}
	for name, t := range m {
		c[name] = t.clone()
	}
	return c
}

func (t *topic) clone() *topic {
	c := *t
	c.customers = slices.Clone(t.customers)
	c.partitions = nil
	for _, p := range t.partitions {
		copied := *p
		copied.records = slices.Clone(p.records)
		c.partitions = append(c.partitions, &copied)
	}
	return &c
}

// eachRecord visits the records of all partitions.
func (t *topic) eachRecord(visit func(*record)) {
	for _, p := range t.partitions {
		for i := range p.records {
			visit(&p.records[i])
		}
	}
}

// add appends a record, and refuses an offset that is not above all earlier ones.
func (p *partition) add(r record) error {
	if r.offset < p.end() {
		return fmt.Errorf("record %d was acknowledged at offset %d, below the end %d", r.n, r.offset, p.end())
	}
	p.records = append(p.records, r)
	return nil
}

// end returns the offset after the last record. The log can be longer, by markers and removed records.
func (p *partition) end() int64 {
	if len(p.records) == 0 {
		return p.logStart
	}
	return max(p.logStart, p.records[len(p.records)-1].offset+1)
}

// latest returns the offset of each key's last record below end.
func (p *partition) latest(end int64) map[string]int64 {
	latest := map[string]int64{}
	for _, r := range p.records {
		if r.offset < end {
			latest[r.customer] = r.offset
		}
	}
	return latest
}

// adoptStart takes over the log start that a broker reports, if korvet was allowed to move it there.
func (t *topic) adoptStart(p *partition, start int64) error {
	if start < p.logStart || start > max(p.logStart, p.expendable) {
		return fmt.Errorf("the log starts at %d, want %d to %d", start, p.logStart, max(p.logStart, p.expendable))
	}

	p.logStart = start
	if !t.history {
		p.tableStart = start
	}
	return nil
}

// settle forgets the records that have been seen to be gone. From then on they are unknown, and fail a comparison.
func (t *topic) settle() {
	t.compacting = false
	for _, p := range t.partitions {
		p.records = slices.DeleteFunc(p.records, func(r record) bool { return r.deleted || r.offset < p.tableStart })
	}
}

// resolve decides the doubtful records by what the logs have. A transaction must be whole, so one of its records proves
// all others. The other records must be a prefix of what was sent to their partition.
func resolve(topics []*topic, logs map[*partition][]row) {
	committed := map[int]bool{}
	lastSeen := map[*partition]int64{}
	for p, rows := range logs {
		lastSeen[p] = -1
		seen := map[int64]bool{}
		for _, r := range rows {
			lastSeen[p] = r.offset
			seen[r.offset] = true
		}
		for _, r := range p.records {
			committed[r.transaction] = committed[r.transaction] || seen[r.offset]
		}
	}

	for _, t := range topics {
		for _, p := range t.partitions {
			p.records = slices.DeleteFunc(p.records, func(r record) bool {
				if r.transaction != 0 {
					return r.doubtful && !committed[r.transaction]
				}
				return r.doubtful && r.offset > lastSeen[p]
			})
		}
		t.eachRecord(func(r *record) { r.doubtful = false })
	}
}
