package life

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/test/harness"
)

// lookupRounds is how often an action looks up all keys under traffic.
const lookupRounds = 200

// noRecord stands for a look-up that finds nothing.
var noRecord = row{offset: -1}

// lookUpKeys looks up a topic's keys while they are written, and so meets open transactions and copies. Afterwards the model
// shows whether each result was committed, and not older than what had been acknowledged before.
func (w *world) lookUpKeys(t *topic, r *rand.Rand) {
	if !t.compacted() {
		w.toggleCompaction(t, r)
	}
	w.pause()
	w.resolveDoubts(w.model.topics()...)
	before := t.clone()

	w.resume()
	var results []map[string]row
	for range lookupRounds {
		w.await("the keys of "+t.name, func() error {
			found, err := w.lookUp(pick(r, w.machines...), t)
			results = append(results, found)
			return err
		})
	}
	w.pause()
	w.resolveDoubts(w.model.topics()...)

	for _, customer := range t.customers {
		allowed := append(before.expectLookup(customer), t.writtenSince(before, customer)...)
		for _, found := range results {
			if got, asked := found[customer]; asked && !slices.Contains(allowed, got) {
				w.t.Fatalf("the key of %s in %s: got %+v, want one of %+v", customer, t.name, got, allowed)
			}
		}
	}
}

// writtenSince returns the results that a customer's records have allowed since an earlier state.
func (t *topic) writtenSince(before *topic, customer string) (rows []row) {
	for i, p := range t.partitions {
		for _, r := range p.records {
			if r.customer == customer && r.offset >= before.partitions[i].end() {
				rows = append(rows, r.lookupRow())
			}
		}
	}
	return rows
}

func (r *record) lookupRow() row {
	if r.tombstone {
		return noRecord
	}
	return r.logRow()
}

// compareLookups asks every machine for all keys. Unlike a table, a look-up must be right at once.
func (w *world) compareLookups(t *topic) error {
	for _, m := range w.machines {
		found, err := w.lookUp(m, t)
		if err != nil {
			return err
		}
		for customer, got := range found {
			if want := t.expectLookup(customer); !slices.Contains(want, got) {
				return fmt.Errorf("the key of %s on %s: got %+v, want one of %+v", customer, m.HTTPAddr, got, want)
			}
		}
	}
	return nil
}

// expectLookup returns the results that a customer's key may have. There are several if its latest record may be gone. That
// includes a tombstone, whose end uncovers the key's record in another partition.
func (t *topic) expectLookup(customer string) (allowed []row) {
	type candidate struct {
		record
		in *partition
	}
	var candidates []candidate
	for _, p := range t.partitions {
		for _, r := range slices.Backward(p.records) {
			if r.customer != customer || r.deleted || r.offset < p.logStart {
				continue
			}
			candidates = append(candidates, candidate{r, p})
			if !r.spare {
				break
			}
		}
	}

	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Compare(b.n, a.n) })
	for _, c := range candidates {
		allowed = append(allowed, c.lookupRow())
		mayBeGone := c.tombstone || c.spare || c.offset < c.in.expendable
		if !mayBeGone {
			return allowed
		}
	}
	return append(allowed, noRecord)
}

// lookUp returns the result for each customer. An outage is pending.
func (w *world) lookUp(m *harness.Machine, t *topic) (map[string]row, error) {
	lookup := messages.KeyLookup{
		Client: w.http, Authorize: func(*http.Request) error { return nil }, Topic: t.name,
		Port: &url.URL{Scheme: "http", Host: m.HTTPAddr},
	}

	found := map[string]row{}
	for customers := range slices.Chunk(t.customers, messages.MaxLookupKeys) {
		var keys []string
		for _, customer := range customers {
			keys = append(keys, (&record{customer: customer}).key())
		}
		records, err := lookup.Find(w.t.Context(), keys)
		if refusal, ok := errors.AsType[*messages.LookupError](err); ok && refusal.Status != http.StatusServiceUnavailable {
			return nil, fmt.Errorf("look up keys: %w", err)
		}
		if err != nil {
			return nil, pending("look up keys: %v", err)
		}

		for i, r := range records {
			found[customers[i]] = noRecord
			if r != nil {
				found[customers[i]] = row{offset: r.Offset, timestamp: r.Timestamp, key: *r.Key, value: *r.Value}
			}
		}
	}
	return found, nil
}
