package tiered

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// An engine may move rows to other files, but not change their typed columns: queries must agree with the values that
// consumers read.
func TestEnginesCannotChangeTypedColumns(t *testing.T) {
	for name, at := range places {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := start(t, at(t), noCache)
			w.create("cities", 1, tiered("segment.ms=1000", "remote.storage.iceberg.value.format=json"))
			e, values := w.engine("cities"), []string{}
			for _, format := range []string{`{"city":"city %d","n":%[1]d}`, `{"city":null,"n":%d.5,"list":[%[1]d]}`} {
				var list []*kgo.Record
				for i := range 300 {
					values = append(values, fmt.Sprintf(format, i))
					list = append(list, &kgo.Record{Topic: "cities", Value: []byte(values[len(values)-1])})
				}
				if err := w.client.ProduceSync(t.Context(), list...).FirstErr(); err != nil {
					t.Fatal(err)
				}
				redistest.Eventually(t, "the values to be in the table", func() bool {
					s, err := e.load(t.Context())
					return err == nil && s.table.Metadata().Properties()["korvet.end.0"] == strconv.Itoa(len(values))
				})
			}
			for change, to := range map[string]datafile.Cell{
				"city": {Valid: true, Bytes: []byte("x")}, "n to null": {}, "n": {Valid: true, Float: -1}, "list to empty": {Valid: true},
			} {
				column, _, _ := strings.Cut(change, " ")
				err := w.rewriteAll(e, func(s *loadedTable, r *datafile.Row) {
					i := slices.IndexFunc(s.typed, func(c datafile.Column) bool { return c.Name == column })
					r.Cells[i] = to
				})
				if err == nil || !strings.Contains(err.Error(), "400 Bad Request") || !strings.Contains(err.Error(), "column "+column+" of the record at partition 0, offset") {
					t.Errorf("column %s is changed: %v, want it refused with 400", column, err)
				}
			}
			if err := w.rewriteAll(e, func(_ *loadedTable, r *datafile.Row) { r.Cells = nil }); err == nil || !strings.Contains(err.Error(), "400 Bad Request") {
				t.Errorf("columns are left out: %v, want it refused with 400", err)
			}
			if err := w.rewriteAll(e, func(*loadedTable, *datafile.Row) {}); err != nil {
				t.Errorf("a rewrite: %v", err)
			}
			w.requireValues("cities", values)
		})
	}
}

func TestAnUnusedTopicsTableGetsItsDeclaredColumns(t *testing.T) {
	for name, at := range places {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := start(t, at(t), noCache)
			w.create("orders", 1, tiered("remote.storage.iceberg.columns=price:double"))
			e := w.engine("orders")
			redistest.Eventually(t, "the declared column", func() bool {
				s, err := e.load(t.Context())
				return err == nil && len(s.typed) == 1 && s.typed[0].Name == "price" && s.typed[0].Kind == datafile.Double
			})
		})
	}
}

// rewriteAll rewrites all data files of a table with changed rows.
func (w *world) rewriteAll(e *engine, change func(*loadedTable, *datafile.Row)) error {
	w.Helper()
	for {
		s, err := e.load(w.Context())
		if err != nil {
			return err
		}
		err = s.rewrite(w.Context(), func(r *datafile.Row) bool {
			change(s, r)
			return true
		}, s.data...)
		if !errors.Is(err, errConflict) {
			return err
		}
	}
}

// requireValues checks the values that a consumer reads from a topic of one partition.
func (w *world) requireValues(topic string, values []string) {
	w.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(w.Addr), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(0)}}))
	if err != nil {
		w.Fatal(err)
	}
	defer c.Close()
	for next := 0; next < len(values); {
		fetches := c.PollFetches(w.Context())
		if err := fetches.Err(); err != nil {
			w.Fatal(err)
		}
		for _, r := range fetches.Records() {
			if r.Offset != int64(next) || string(r.Value) != values[next] {
				w.Fatalf("offset %d has %s where %s was expected at %d", r.Offset, r.Value, values[next], next)
			}
			next++
		}
	}
}
