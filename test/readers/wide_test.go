package readers_test

import (
	"fmt"
	"strings"
	"testing"
)

// membersOf returns the members f0, f1 and so on of a JSON object, each with its number.
func membersOf(from, to int) string {
	var members []string
	for i := from; i < to; i++ {
		members = append(members, fmt.Sprintf(`"f%d":%d`, i, i))
	}
	return strings.Join(members, ",")
}

func TestFieldsBeyondTheLimitsStayReachable(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "file://"+t.TempDir(), "")
	s := newShell(t, w.broker)

	// Eight structs use up the table's primitive fields, and their next members use up the spare ones.
	var structs, moreMembers strings.Builder
	for kind := range 8 {
		fmt.Fprintf(&structs, `{"kind%d":{"name":"x","on":true,%s}}`+"\n", kind, membersOf(2, 128))
		fmt.Fprintf(&moreMembers, `{"kind%d":{"title":"x","off":true,%s}}`+"\n", kind, membersOf(130, 197))
	}
	batches := []string{
		structs.String() + `{"reviewer":"kim"}` + "\n" + `{"reviewer":null}` + "\n" + `{"review":{"by":{"id":7}}}` + "\n",
		moreMembers.String(),
		"{" + membersOf(0, 300) + "}\n",
	}

	for topic, table := range map[string]string{"queried": "queried", "copied": "korvet.copied"} {
		w.createTiered(topic, fromAnything)
		w.setCopying(t, topic, topic == "copied")
		sent := 0
		for _, batch := range batches {
			s.run(batch, "produce", topic)
			sent += strings.Count(batch, "\n")
			if topic == "copied" {
				w.awaitEnd(topic, sent)
			}
			s.expectAnswer("SELECT count(*) FROM "+table, fmt.Sprint(sent))
		}

		s.expectAnswer("SELECT max(reviewer), max(review['by']->>'id'), max(kind7.f196), max(f245), "+
			"max(_kafka_misfits['f246']), max(cardinality(_kafka_misfits)) FROM "+table, "kim,7,196,245,246,54")
	}
}

// DuckDB 1.5 crashes on a file that lacks a field below a list or a map, once a vector has more than 2,048 entries.
func TestEntriesThatGainAFieldStayReadable(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "file://"+t.TempDir(), "")
	s := newShell(t, w.broker)
	w.createTiered("orders", fromAnything)
	const rows = 5000
	s.run(linesOf(rows, `{"id":%d,"cart":{"1":{"n":1},"2":{"n":1},"3":{"n":1}},"items":[{"n":1},{"n":1},{"n":1}]}`), "produce", "orders")
	w.awaitEnd("orders", rows)

	s.run(`{"cart":{"1":{"gift":true}},"items":[{"gift":true}]}`, "produce", "orders")
	const query = "SELECT sum(len(map_values(cart))), sum(len(items)), count(cart['1'].gift), count(items[1].gift) FROM "
	s.expectAnswer(query+"orders", "15001,15001,1,1")
	w.awaitEnd("orders", rows+1)
	s.expectAnswer(query+"korvet.orders", "15001,15001,1,1")
}
