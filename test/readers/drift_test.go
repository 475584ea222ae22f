package readers_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/testseed"
)

// driftField is a field of the drifting documents, and the model of its values.
type driftField struct {
	rows, value string // what a query has after FROM and the table, and the field's expression there
	// In each batch, these shares of the values are in quotes, have a fraction, and are of another kind.
	quoted, fractions, odd []float64

	count, others int // the values, and those of them that are no numbers
	sum, max      float64
}

const driftBatches = 8

func newDriftField(random *rand.Rand, rows, value string) *driftField {
	from := func(shares ...float64) []float64 {
		list := make([]float64, driftBatches)
		share := shares[random.IntN(len(shares))]
		for i := 1 + random.IntN(driftBatches-1); i < driftBatches && random.IntN(4) > 0; i++ {
			list[i] = share
		}
		return list
	}
	return &driftField{rows: rows, value: value, quoted: from(0.01, 0.5, 1), fractions: from(0.01, 0.5), odd: from(0, 0.005, 0.2)}
}

// next returns a value, and adds it to the model.
func (f *driftField) next(random *rand.Rand, batch int) any {
	f.count++
	if random.Float64() < f.odd[batch] {
		f.others++
		return []any{"free", "007", true, []int{1}, map[string]int{"net": 1}}[random.IntN(5)]
	}

	n := float64(random.IntN(2000))
	if random.Float64() < f.fractions[batch] {
		n += 0.25
	}
	f.sum += n
	f.max = max(f.max, n)
	if random.Float64() < f.quoted[batch] {
		return strconv.FormatFloat(n, 'f', -1, 64)
	}
	return n
}

// drift makes documents whose fields change, and knows the right answers.
type drift struct {
	random                   *rand.Rand
	price, age, qty, counter *driftField
	documents                int
	wide                     map[string]int // how often each of the thousands of rare fields has come
}

func (d *drift) fields() []*driftField { return []*driftField{d.price, d.age, d.qty, d.counter} }

func newDrift(random *rand.Rand) *drift {
	return &drift{
		random: random, wide: map[string]int{},
		price:   newDriftField(random, "", "price"),
		age:     newDriftField(random, "", "buyer.age"),
		qty:     newDriftField(random, ", unnest(items) AS u(item)", "item.qty"),
		counter: newDriftField(random, ", unnest(map_values(counters)) AS u(counter)", "counter.n"),
	}
}

func (d *drift) batch(t *testing.T, batch int) string {
	var lines strings.Builder
	for range 150 {
		d.documents++
		document := map[string]any{
			"steady": 1, "price": d.price.next(d.random, batch),
			"buyer": map[string]any{"steady": 1, "age": d.age.next(d.random, batch)},
			"items": []any{map[string]any{"steady": 1, "qty": d.qty.next(d.random, batch)}},
			"counters": map[string]any{
				strconv.Itoa(d.random.IntN(5000)): map[string]any{"n": d.counter.next(d.random, batch), fmt.Sprint("since_", batch/3): true},
			},
		}
		for i := 0; batch > 0 && i < 4; i++ {
			name := fmt.Sprint("f", 1000*i+d.random.IntN(1000))
			document[name] = 1
			d.wide[name]++
		}
		lines.Write(append(must(json.Marshal(document))(t), '\n'))
	}
	return lines.String()
}

func hasCure(said string) bool { return strings.Contains(said, "run: korvet topics alter") }

// check compares a table with the model, and returns how many queries were answered and refused. isSettled means that the
// table has no backfill left, so a field of numbers has its type.
func (d *drift) check(t *testing.T, ask func(query string) (value, said string), table string, isSettled bool) (answered, refused int) {
	t.Helper()
	for _, f := range d.fields() {
		for aggregate, want := range map[string]float64{"count": float64(f.count), "sum": f.sum, "max": f.max} {
			query := fmt.Sprintf("SELECT %s(%s)::DOUBLE FROM %s%s", aggregate, f.value, table, f.rows)
			value, said := ask(query)
			got, err := strconv.ParseFloat(value, 64)

			hasAnswer := aggregate == "count" || f.others == 0
			switch {
			case err == nil && got == want && hasAnswer:
				answered++
			case value == "" && hasCure(said) && (f.others > 0 || !isSettled):
				refused++
			default:
				t.Errorf("%s gives %q and says %q, with %d odd values: want %v", query, value, said, f.others, want)
			}
		}
	}

	const untouched = "SELECT concat_ws(' ', count(steady), sum(buyer.steady), sum(items[1].steady), count(counters)) FROM "
	if got, said := ask(untouched + table); got != fmt.Sprintf("%d %[1]d %[1]d %[1]d", d.documents) {
		t.Errorf("the untouched fields of %d documents give %q: %s", d.documents, got, said)
	}
	return answered, refused
}

// checkWide expects each of some rare fields in its column, or else in the map of misfits.
func (d *drift) checkWide(t *testing.T, ask func(query string) (value, said string), table string) {
	t.Helper()
	for range 4 {
		name := fmt.Sprint("f", d.random.IntN(4000))
		got, said := ask(fmt.Sprintf("SELECT count(%s) FROM %s", name, table))
		if got == "" && strings.Contains(said, "_kafka_misfits") {
			got, said = ask(fmt.Sprintf("SELECT count(_kafka_misfits['%s']) FROM %s", name, table))
		}
		if got != strconv.Itoa(d.wide[name]) {
			t.Errorf("%s has come %d times, but is counted %q: %s", name, d.wide[name], got, said)
		}
	}
}

func TestDriftingDocumentsGiveTheRightAnswerOrACure(t *testing.T) {
	t.Parallel()
	w, s := newBackfillWorld(t, "--korvet.sql.timeout=3m")
	a := &asker{shell: s, broker: w.broker}

	var answered, refused int
	for seed := range testseed.Range(2) {
		d := newDrift(rand.New(rand.NewPCG(seed, 4)))
		topic := fmt.Sprint("drift_", seed)
		w.createTiered(topic, fromAnything)

		// So many rows are backfilled in the background, while the next batches arrive.
		s.run(d.batch(t, 0)+strings.Repeat(`{"id":-1}`+"\n", largeRows), "produce", topic)
		w.awaitEnd(topic, d.documents+largeRows)
		for batch := 1; batch < driftBatches; batch++ {
			s.run(d.batch(t, batch), "produce", topic)
			right, cured := d.check(t, a.post, topic, false)
			answered, refused = answered+right, refused+cured
			d.checkWide(t, a.post, topic)
		}

		w.awaitEnd(topic, d.documents+largeRows)
		eventually(t, func() error {
			for _, f := range d.fields() {
				if got, said := a.post(fmt.Sprintf("SELECT sum(%s) FROM korvet.%s%s", f.value, topic, f.rows)); got == "" && f.others == 0 {
					return fmt.Errorf("%s has only numbers, but: %s", f.value, said)
				}
			}
			return nil
		})
		d.check(t, a.post, "korvet."+topic, true)
		d.check(t, a.inDuckDB, topic, true)
	}

	t.Logf("%d queries were answered, and %d refused", answered, refused)
	if answered == 0 || refused == 0 {
		t.Error("the drift has not tested both")
	}
}
