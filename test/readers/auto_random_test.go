package readers_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/test/testseed"
)

// docType makes the values of one field of some random documents.
type docType struct {
	value func(random *rand.Rand) any
	// probes are expressions on the field, with %s in its place. They reach each of its primitive parts.
	probes []string
}

func scalarTypes() []docType {
	instant := func(random *rand.Rand) time.Time { return time.UnixMicro(random.Int64N(4e15)).UTC() }
	number := []string{"%s", "%s > 500", "typeof(%s) = 'DOUBLE'"}
	moment := []string{"epoch_us(%s)", "%s >= '2030-01-01 12:00:00'", "year(%s)"}

	return []docType{
		{func(r *rand.Rand) any { return r.IntN(2000) - 1000 }, number},
		{func(r *rand.Rand) any { return float64(r.IntN(4000)) / 4 }, number},
		{func(r *rand.Rand) any { return r.Uint64() }, []string{"%s::VARCHAR", "%s > 10000000000000000000"}},
		{func(r *rand.Rand) any { return r.IntN(2) == 0 }, []string{"NOT %s", "typeof(%s)"}},
		{func(r *rand.Rand) any { return fmt.Sprintf("%04d", r.IntN(500)) }, []string{"%s", "typeof(%s)"}},
		{func(r *rand.Rand) any { return []string{"", "N/A", "Zoë \"Z\"\n", "12"}[r.IntN(4)] }, []string{"%s", "len(%s)"}},
		{func(r *rand.Rand) any { return instant(r).Format(time.DateOnly) }, []string{"%s + 1", "typeof(%s)"}},
		{func(r *rand.Rand) any { return instant(r).Format("2006-01-02T15:04:05") }, append(moment, "typeof(%s)")},
		{func(r *rand.Rand) any { return instant(r).Format(time.DateTime) }, append(moment, "typeof(%s)")},
		{func(r *rand.Rand) any { return instant(r).Format(time.RFC3339Nano) }, moment},
		{func(r *rand.Rand) any { return instant(r).In(time.FixedZone("", 19800)).Format(time.RFC3339) }, moment},
	}
}

func nestedIn(place string, probes []string) (outer []string) {
	for _, probe := range probes {
		outer = append(outer, strings.Replace(probe, "%s", place, 1))
	}
	return outer
}

func randomType(random *rand.Rand, depth int) docType {
	switch choice := random.IntN(5); {
	case depth < 3 && choice == 0:
		return randomObject(random, depth+1, 1+random.IntN(3))
	case depth < 3 && choice == 1:
		element := randomType(random, depth+1)
		list := func(r *rand.Rand) any {
			items := make([]any, r.IntN(4))
			for i := range items {
				if r.IntN(8) > 0 {
					items[i] = element.value(r)
				}
			}
			return items
		}
		return docType{list, slices.Concat([]string{"len(%s)"}, nestedIn("%s[1]", element.probes), nestedIn("%s[3]", element.probes))}
	}

	scalars := scalarTypes()
	return scalars[random.IntN(len(scalars))]
}

// randomObject returns the type of objects whose fields are each sometimes null or absent.
func randomObject(random *rand.Rand, depth, fields int) docType {
	names := []string{"timestamp", "value", "key", "offset", "First Name", "user-agent", "größe", "a", "b", "order", "@type", "x_1"}
	types := map[string]docType{}
	var chosen []string
	object := docType{probes: []string{"%s IS NULL"}}
	for _, i := range random.Perm(len(names))[:fields] {
		chosen = append(chosen, names[i])
		types[names[i]] = randomType(random, depth)
		object.probes = append(object.probes, nestedIn(`%s."`+names[i]+`"`, types[names[i]].probes)...)
	}

	object.value = func(r *rand.Rand) any {
		members := map[string]any{}
		for _, name := range chosen {
			if choice := r.IntN(8); choice > 1 {
				members[name] = types[name].value(r)
			} else if choice == 1 {
				members[name] = nil
			}
		}
		return members
	}
	return object
}

// randomDocuments returns lines of JSON, and a query on them in which %s stands for their table.
func randomDocuments(t *testing.T, random *rand.Rand) (lines []string, query string) {
	root := randomObject(random, 0, 10)
	for id := range 400 {
		document := root.value(random).(map[string]any)
		document["id"] = id
		lines = append(lines, string(must(json.Marshal(document))(t))+"\n")
	}

	var columns []string
	for i, probe := range nestedIn("d", root.probes[1:]) {
		columns = append(columns, fmt.Sprintf("%s AS c%d", probe, i))
	}
	return lines, "SELECT id, " + strings.Join(columns, ", ") + " FROM %s d ORDER BY id"
}

func TestAutoTablesAnswerAsDuckDBDoesOnTheSameDocuments(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "file://"+t.TempDir(), "")
	s := newShell(t, w.broker).with("TZ=UTC")

	for seed := range testseed.Range(3) {
		random := rand.New(rand.NewPCG(seed, 2))
		lines, query := randomDocuments(t, random)
		file := filepath.Join(t.TempDir(), "documents.json")
		if err := os.WriteFile(file, []byte(strings.Join(lines, "")), 0o600); err != nil {
			t.Fatal(err)
		}
		want := strings.Split(s.run("", "sql", "--csv", fmt.Sprintf(query, "read_json('"+file+"')")), "\n")

		// The shortest documents have the nulls, the empty lists and the whole numbers.
		sparseFirst := slices.SortedStableFunc(slices.Values(lines), func(a, b string) int { return len(a) - len(b) })
		shuffled := slices.Clone(lines)
		random.Shuffle(len(lines), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })

		for name, arrival := range map[string]struct {
			lines  []string
			ends   []int // of the batches
			copied bool  // each batch is copied before the next, and not queried
		}{
			"at_once": {lines, []int{400}, true},
			"sparse":  {sparseFirst, []int{1, 3, 20, 400}, true},
			"queried": {shuffled, []int{1, 2, 10, 400}, false},
		} {
			topic := fmt.Sprintf("%s_%d", name, seed)
			w.createTiered(topic, fromAnything)
			w.setCopying(t, topic, arrival.copied)

			sent := 0
			for _, end := range arrival.ends {
				s.run(strings.Join(arrival.lines[sent:end], ""), "produce", topic)
				sent = end
				if arrival.copied {
					w.awaitEnd(topic, end)
				} else {
					s.run("", "sql", "FROM "+topic)
				}
			}

			table := topic
			if arrival.copied {
				table = "korvet." + topic
			}
			expectLines(t, fmt.Sprintf(query, table), strings.Split(s.run("", "sql", "--csv", fmt.Sprintf(query, table)), "\n"), want)
		}
	}
}

func expectLines(t *testing.T, query string, got, want []string) {
	t.Helper()
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Errorf("%s\ngives the line\n%s\nand read_json gives\n%s", query, got[i], want[i])
			return
		}
	}
	if len(got) != len(want) || len(want) < 400 {
		t.Errorf("%s\ngives %d lines, and read_json gives %d", query, len(got), len(want))
	}
}
