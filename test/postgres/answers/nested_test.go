package answers

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/postgres"
)

// part is what a producer writes at one place of its documents.
type part struct {
	key     string
	path    string // SQL, from the column on
	values  string // of a scalar, separated by bars
	members []*part
	element *part

	// Each of these is true for few parts, so that the others can be read from their cells.
	mayBeNull, mayBeAbsent, mayBeCapitalized, mayRepeat bool
}

// scalarValues are each the values of one field. The last few of a list are rare, and come late.
var scalarValues = []string{
	`"a"|"b"|"caf\u00e9"|""|"x\"y"`, `"a"|"b"|7|{"z":1.50}`, `1|2|-3|0`, `1|2|"3"`, `1|2|2.0`, `1|2|0.5`, `1|2|"N/A"`, `true|false`,
	`1.50|2.00|-0.25|-0.00`, `1.5|2|-0.25|100`, `1.5|2.0|-0.25|100.0`, `1.5|2.50|3|4.0`, `1.5|0.25|1e2`, `1.5|0.1234567`,
	`1.5|19.990000000000002`, `0.5|1234567890.5`, `"2026-03-28T10:20:30.500Z"|"2026-03-28 11:00:00+01:00"`, `{}|{}|{"k":1}`, `[]|[]|[1]`,
}

func newPart(s source, key, path string, depth int, isObject bool) *part {
	p := &part{
		key: key, path: path, values: pick(s, scalarValues),
		mayBeNull: s.onceIn(6), mayBeAbsent: s.onceIn(2), mayBeCapitalized: s.onceIn(20), mayRepeat: s.onceIn(20),
	}
	switch {
	case isObject || (depth < 3 && s.onceIn(5)):
		for _, key := range []string{"a", "b", "c.d"}[:1+s.IntN(3)] {
			p.members = append(p.members, newPart(s, key, path+"->"+quote(key), depth+1, false))
		}
	case depth < 3 && s.onceIn(4):
		p.element = newPart(s, "", path+"->0", depth+1, s.onceIn(2))
	}
	return p
}

func (p *part) write(s source, isLate bool) string {
	var texts []string
	switch {
	case p.mayBeNull && s.onceIn(3):
		return "null"
	case p.element != nil:
		for range s.IntN(3) {
			texts = append(texts, p.element.write(s, isLate))
		}
		return "[" + strings.Join(texts, ", ") + "]"
	case p.members == nil && isLate:
		return s.oneOf(p.values)
	case p.members == nil:
		return pick(s, split(p.values)[:2])
	}

	for _, m := range p.members {
		key := m.key
		if m.mayBeCapitalized && isLate && s.onceIn(2) {
			key = strings.ToUpper(key)
		}
		if m.mayRepeat && s.onceIn(2) {
			texts = append(texts, fmt.Sprintf("%q:%s", key, m.write(s, isLate)))
		}
		if !m.mayBeAbsent || !s.onceIn(3) {
			texts = append(texts, fmt.Sprintf("%q:%s", key, m.write(s, isLate)))
		}
	}
	return "{" + strings.Join(texts, ",") + "}"
}

// queries returns some for the part and for those below it. @table stands for the table.
func (p *part) queries(s source) (all []string) {
	text := "(" + p.path + " #>> '{}')"
	if i := strings.LastIndex(p.path, "->"); i >= 0 {
		text = "(" + p.path[:i] + "->>" + p.path[i+2:] + ")"
	}
	sample := quote(p.write(s, true))

	lists := []string{
		fmt.Sprintf("%s, %s, %[1]s IS NULL, jsonb_typeof(%[1]s), %[1]s = %[3]s, %[1]s @> %[3]s", p.path, text, sample),
		fmt.Sprintf("%s ? 'a', %[1]s ? 'b', %[1]s ? 'A', %[1]s->-1, %[1]s #> '{0}', %[1]s > %s", p.path, sample),
	}
	switch {
	case p.element != nil:
		lists = append(lists, "jsonb_array_length("+p.path+")")
		all = append(all, "SELECT id, e, e->>'a', e->'b', e ? 'a', e #>> '{}', n FROM @table LEFT JOIN LATERAL jsonb_array_elements("+
			p.path+") WITH ORDINALITY AS x (e, n) ON true ORDER BY id, n")
		all = append(all, p.element.queries(s)...)
	case p.members == nil && strings.ContainsAny(p.values[:1], "01"):
		lists = append(lists, fmt.Sprintf("%s::numeric, %[1]s::float8, %[1]s::numeric > 1.5, %[1]s::numeric * 1.0 + 1, round(%[1]s::numeric, 1)", text),
			text+"::int", "("+p.path+")::numeric")
		all = append(all, "SELECT id % 3, sum("+text+"::numeric), sum(2 * "+text+"::numeric) FROM @table GROUP BY 1 ORDER BY 1")
	}

	for _, list := range lists {
		all = append(all, "SELECT id, "+list+" FROM @table ORDER BY id")
	}
	for _, m := range p.members {
		all = append(all, m.queries(s)...)
	}
	return all
}

// Most reads of a nested column take its cells instead of the records, where the table's marks allow that. Late records
// take that away from some fields, and change the types of others. KORVET_TEST_TRIALS/1000 is the number of tables.
func TestNestedColumnsHaveTheJSONOfTheirRecords(t *testing.T) {
	s := source{rand.New(rand.NewPCG(uint64(numberFrom(t, "KORVET_TEST_SEED", 1)), 0))}
	j := &judge{T: t}
	url, korvet := startBroker(t)
	server := postgres.Start(t, harness.PostgreSQL(t))
	ours := connect(t, url, "UTC")
	theirs := connect(t, server.URL(), "UTC")

	for n := range numberFrom(t, "KORVET_TEST_TRIALS", 3000) / 1000 {
		table := fmt.Sprint("documents", n)
		korvet("topics", "create", table, "--partitions=1", "--table=auto")
		check(t, theirs.Exec(t.Context(), "CREATE TABLE "+table+" (id bigint, doc jsonb)").Close())

		root := newPart(s, "doc", "doc", 0, true)
		queries := root.queries(s)
		var records []string
		for _, isLate := range []bool{false, true} {
			const batch = 12
			for range batch {
				record := fmt.Sprintf(`{"id":%d,"doc":%s}`, len(records), root.write(s, isLate))
				records = append(records, record)
				check(t, theirs.Exec(t.Context(), fmt.Sprintf("INSERT INTO %s SELECT * FROM jsonb_populate_record(NULL::%[1]s, %s)", table, quote(record))).Close())
			}
			file := filepath.Join(t.TempDir(), "records.jsonl")
			check(t, os.WriteFile(file, []byte(strings.Join(records[len(records)-batch:], "\n")), 0o600))
			korvet("produce", table, "--file="+file)

			for _, query := range queries {
				query = strings.ReplaceAll(query, "@table", table)
				our := j.ask(ours, query)
				if their := j.ask(theirs, query); (our.err == nil) != (their.err == nil) || !slices.EqualFunc(our.columns, their.columns, slices.Equal) {
					t.Errorf("%s\nours:   %v %v\ntheirs: %v %v\nthe records are:\n%s",
						query, our.columns, our.err, their.columns, their.err, strings.Join(records, "\n"))
				}
			}
		}
	}
}
