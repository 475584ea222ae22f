package app

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/admin/occupancy"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

const (
	surveyTimeout = 30 * time.Second
	// A full primary's report is logged every reportEvery, or after reportChangeAfter if it names other causes.
	reportEvery       = time.Minute
	reportChangeAfter = 5 * time.Second
)

// memoryReports keeps and logs the latest report of each primary. It is safe for concurrent use.
type memoryReports struct {
	log *slog.Logger
	now func() time.Time

	mu      sync.Mutex
	byShard map[string]memoryReport
}

type memoryReport struct {
	*occupancy.Report
	loggedAt time.Time
	logged   map[string]occupancy.Pin // by topic
}

// add stores a report, and logs it if writes are refused or about to be.
func (m *memoryReports) add(r *occupancy.Report, refusing bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	last := m.byShard[r.Shard]
	now := m.now()
	pins := map[string]occupancy.Pin{}
	for _, t := range r.Largest() {
		pins[t.Name] = t.Pin
	}
	since := now.Sub(last.loggedAt)
	changed := since >= reportChangeAfter && !maps.Equal(pins, last.logged)
	due := since >= reportEvery || changed
	if due && (refusing || r.Full()) {
		m.log.Warn("Redis is short of memory, so large topics are held back: "+r.Summary(),
			"redis", r.Shard, "used", r.Used, "maxmemory", r.Limit)
		last.loggedAt, last.logged = now, pins
	}
	last.Report = r
	m.byShard[r.Shard] = last
}

// of returns a primary's latest report, or nil.
func (m *memoryReports) of(shard string) *occupancy.Report {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.byShard[shard].Report
}

// survey measures the topics on a primary that is short of memory.
func (m *memoryWatch) survey(ctx context.Context, shard string) (map[string]pressure.Topic, error) {
	p := m.parts
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	source := occupancy.Source{Namespace: p.cfg.Namespace, Metadata: p.redis, Messages: p.localStore}
	r, err := source.Read(ctx, shard, p.store.Topics.All())
	if err != nil {
		p.log.Debug("cannot find what uses Redis's memory", "redis", shard, "error", err)
		return nil, err
	}
	m.reports.add(r, p.refusals.recentlyFull())
	return r.Sizes(), nil
}

// fullShards returns the latest readings of the primaries on which writes are refused, or are about to be.
func (m *memoryWatch) fullShards() []pressure.Usage {
	p := m.parts
	full := slices.DeleteFunc(m.shards.Usages(), func(u pressure.Usage) bool { return !u.Full() })
	if len(full) == 0 && p.refusals.recentlyFull() {
		return []pressure.Usage{m.shards.Usage()}
	}
	return full
}

// fullReports returns the reports of those primaries.
func (m *memoryWatch) fullReports() (reports []*occupancy.Report) {
	for _, u := range m.fullShards() {
		if r := m.reports.of(u.Shard); r != nil {
			reports = append(reports, r)
		}
	}
	return reports
}

// notes returns a line for each full primary. /readyz needs no login, so it names nothing if access is limited.
func (m *memoryWatch) notes() (notes []string) {
	p := m.parts
	for _, u := range m.fullShards() {
		note := "Redis is full (maxmemory), and writes to large topics are held back"
		if u.Used >= u.RecordLimit() {
			note = "Redis is full (maxmemory), and writes to all topics are refused"
		}
		note += fmt.Sprintf(": %d of %d bytes are used", u.Used, u.Limit)
		if p.cfg.Messages.Cluster {
			note += " on " + u.Shard
		}
		switch r := m.reports.of(u.Shard); {
		case r == nil:
		case p.cfg.AuthenticatesHTTP() || p.acls != nil:
			note += "; " + r.AnonymousSummary()
		default:
			note += "; " + r.Summary()
		}
		notes = append(notes, note)
	}
	return notes
}
