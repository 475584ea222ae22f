package answers

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/postgres"
)

// The clocks of Sao Paulo have skipped midnight, and those of Lord Howe change by half an hour.
var generatedZones = []string{"UTC", "Europe/Rome", "America/New_York", "UTC", "America/Sao_Paulo", "Australia/Lord_Howe", "Etc/GMT-3"}

const (
	trialsPerZone  = 500
	trialsPerQuery = 12
	// coveringRounds bounds the further trials for entries that no trial has had an answer for.
	coveringRounds = 60
)

// TestGeneratedQueriesHaveNoSilentDifference runs the number of trials in KORVET_TEST_TRIALS, from the seed in
// KORVET_TEST_SEED. If KORVET_TEST_ENTRIES is set, it tries only the entries that this regular expression matches,
// of which "query" and "formula" are two.
func TestGeneratedQueriesHaveNoSilentDifference(t *testing.T) {
	count := numberFrom(t, "KORVET_TEST_TRIALS", 3000)
	g := newGenerator(source{rand.New(rand.NewPCG(uint64(numberFrom(t, "KORVET_TEST_SEED", 1)), 0))})
	makers := g.targets()
	chosen := regexp.MustCompile(os.Getenv("KORVET_TEST_ENTRIES"))
	maps.DeleteFunc(makers, func(entry string, _ func(int) trial) bool { return !chosen.MatchString(entry) })
	entries := slices.Sorted(maps.Keys(makers))

	j := &judge{T: t, isAnswered: map[string]bool{}, refusals: map[string][]string{}}
	j.ours = connect(t, startKorvet(t), "UTC")
	j.theirs = connect(t, postgres.Start(t, harness.PostgreSQL(t)).URL(), "UTC")
	for made := 0; made < count; made += trialsPerZone {
		var trials []trial
		for i := made; i < min(made+trialsPerZone, count); i++ {
			switch {
			case chosen.MatchString("query") && (len(entries) == 0 || g.onceIn(14)):
				trials = append(trials, g.query())
			case len(entries) == 0 || (chosen.MatchString("formula") && g.onceIn(40)):
				trials = append(trials, trial{expression: g.formula(1 + g.IntN(2)), shape: eachRow})
			default:
				trials = append(trials, makers[entries[i%len(entries)]](pick(g.source, []int{0, 0, 0, 1, 2})))
			}
		}
		j.judgeAll(generatedZones[made/trialsPerZone%len(generatedZones)], trials)
	}

	for range coveringRounds {
		entries = slices.DeleteFunc(entries, func(entry string) bool { return j.isAnswered[entry] })
		var trials []trial
		for _, entry := range entries {
			trials = append(trials, makers[entry](0))
		}
		j.judgeAll("UTC", trials)
	}
	for _, entry := range entries {
		t.Errorf("no trial of %s has had an answer", entry)
	}
	j.report()
}

func numberFrom(t *testing.T, variable string, otherwise int) int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv(variable), strconv.Itoa(otherwise)))
	check(t, err)
	return n
}

// judge compares the port's answers with PostgreSQL's.
type judge struct {
	*testing.T
	ours, theirs *pgconn.PgConn
	zone         string

	agreed, failed, refused, differed int
	isAnswered                        map[string]bool     // by entries, if both have had the same value for one
	refusals                          map[string][]string // the queries that only PostgreSQL answers, by our errors
}

// reply has the result of a query, with its columns' names and types before their cells.
type reply struct {
	columns [][]string
	err     *pgconn.PgError
}

const nullCell = "NULL"

func (j *judge) ask(conn *pgconn.PgConn, query string) (r reply) {
	reader := conn.ExecParams(j.Context(), query, nil, nil, nil, nil)
	fields := slices.Clone(reader.FieldDescriptions())
	result := reader.Read()
	if errors.As(result.Err, &r.err) {
		return r
	}
	if result.Err != nil {
		j.Fatalf("%s: %v", query, result.Err)
	}

	for i, field := range fields {
		r.columns = append(r.columns, append([]string{fmt.Sprint(field.Name, " ", field.DataTypeOID)}, cells(result, i, "%q")...))
	}
	return r
}

// queryOf returns one query for trials of the same shape.
func queryOf(trials ...trial) string {
	var list []string
	names := []string{"n"}
	var rows [rowCount]string
	for _, tr := range trials {
		list = append(list, tr.sql)
		for _, column := range tr.columns {
			names = append(names, column.name)
			for i, cell := range column.cells {
				rows[i] += ", " + cell
			}
		}
	}

	for i := range rows {
		rows[i] = fmt.Sprintf("(%d%s)", i, rows[i])
	}
	table := fmt.Sprintf("(VALUES %s) AS v(%s)", strings.Join(rows[:], ", "), strings.Join(names, ", "))
	return strings.NewReplacer("@list", strings.Join(list, ", "), "@table", table).Replace(trials[0].shape)
}

// asked is a trial with PostgreSQL's reply.
type asked struct {
	trial
	theirs reply
}

func (j *judge) judgeAll(zone string, trials []trial) {
	j.zone = zone
	for _, conn := range []*pgconn.PgConn{j.ours, j.theirs} {
		check(j.T, conn.Exec(j.Context(), "SET TimeZone = "+quote(zone)).Close())
	}

	shared := map[string][]asked{}
	for _, tr := range trials {
		a := j.narrow(tr)
		if a.theirs.err == nil && slices.Contains([]string{eachRow, allRows, eachPair}, a.shape) {
			shared[a.shape] = append(shared[a.shape], a)
			continue
		}
		j.judge([]asked{a})
	}
	for _, shape := range slices.Sorted(maps.Keys(shared)) {
		for batch := range slices.Chunk(shared[shape], trialsPerQuery) {
			j.judge(batch)
		}
	}
}

// narrow asks PostgreSQL. If that fails, the trial becomes the operand that fails, since it is open whether an operand
// is computed where its value does not matter. It also keeps only one row, so that one error does not hide another.
func (j *judge) narrow(tr trial) asked {
	theirs := j.ask(j.theirs, queryOf(tr))
	if theirs.err == nil {
		return asked{tr, theirs}
	}

	for _, part := range tr.parts {
		if a := j.narrow(trial{expression: part, shape: eachRow}); a.theirs.err != nil {
			return a
		}
	}
	tr.columns = slices.Clone(tr.columns)
	for i, column := range tr.columns {
		tr.columns[i].cells = [rowCount]string(slices.Repeat(column.cells[:1], rowCount))
	}
	return asked{tr, j.ask(j.theirs, queryOf(tr))}
}

// judge asks the port for several trials at once, and for fewer if that fails.
func (j *judge) judge(batch []asked) {
	trials := make([]trial, len(batch))
	for i, a := range batch {
		trials[i] = a.trial
	}

	ours := j.ask(j.ours, queryOf(trials...))
	switch {
	case len(batch) == 1:
		j.decide(batch[0], ours)
	case ours.err != nil:
		for part := range slices.Chunk(batch, (len(batch)+2)/3) {
			j.judge(part)
		}
	default:
		for i, a := range batch {
			j.decide(a, reply{columns: ours.columns[i : i+1]})
		}
	}
}

// faultyMessage matches the errors for SQL that the port should never have made.
var faultyMessage = regexp.MustCompile(`(?i)(Binder|Parser|Catalog|INTERNAL) Error|No function matches|Referenced (table|column)|syntax error`)

// variableText matches the parts of a message that depend on the values.
var variableText = regexp.MustCompile(`(?s)["'].*|-?\d[\d.e+-]*`)

func (j *judge) decide(a asked, ours reply) {
	query := fmt.Sprintf("SET TimeZone = '%s'; %s", j.zone, queryOf(a.trial))
	switch {
	case ours.err != nil && a.theirs.err != nil:
		j.failed++
	case ours.err != nil && (ours.err.Code == "XX000" || faultyMessage.MatchString(ours.err.Message)):
		j.differed++
		j.Errorf("%s\n%s\nours:   %v", a.entry, query, ours.err)
	case ours.err != nil:
		j.refused++
		reason := ours.err.Code + " " + variableText.ReplaceAllString(ours.err.Message, "…")
		j.refusals[reason] = append(j.refusals[reason], query)
	case a.theirs.err != nil && strings.HasPrefix(a.theirs.err.Code, "42"):
		j.failed++ // The port accepts some calls that PostgreSQL has no function for.
		j.refusals["only PostgreSQL: "+a.theirs.err.Message] = append(j.refusals["only PostgreSQL: "+a.theirs.err.Message], query)
	case a.theirs.err != nil || !a.agrees(ours):
		j.differed++
		j.Errorf("%s\n%s\nours:   %.600s\ntheirs: %.600s %v",
			a.entry, query, fmt.Sprint(ours.columns), fmt.Sprint(a.theirs.columns), a.theirs.err)
	default:
		j.agreed++
		hasValue := slices.ContainsFunc(ours.columns[0][1:], func(cell string) bool { return cell != nullCell })
		j.isAnswered[a.entry] = j.isAnswered[a.entry] || hasValue
	}
}

func (a asked) agrees(ours reply) bool {
	return slices.EqualFunc(ours.columns, a.theirs.columns, func(our, their []string) bool {
		return slices.EqualFunc(our, their, func(x, y string) bool { return x == y || (a.isRounded && a.areClose(x, y)) })
	})
}

// areClose reports whether two cells are numbers that differ only from their 15th digit on. A statistic of floats loses
// some more where its terms cancel out, and a real has only 6.
func (tr trial) areClose(x, y string) bool {
	a, isNumber := new(big.Rat).SetString(strings.Trim(x, `"`))
	b, isOtherNumber := new(big.Rat).SetString(strings.Trim(y, `"`))
	if !isNumber || !isOtherNumber {
		return false
	}

	tolerance := big.NewRat(1, 1e14)
	size := new(big.Rat).Abs(b)
	switch {
	case tr.t.Is(types.Float4):
		tolerance = big.NewRat(1, 1e6)
	case tr.t.Is(types.Float8) && strings.HasPrefix(tr.entry, "aggregate"):
		size.Add(size, big.NewRat(100, 1)) // the largest term
	}
	return a.Abs(a.Sub(a, b)).Cmp(size.Mul(size, tolerance)) <= 0
}

func (j *judge) report() {
	reasons := slices.SortedFunc(maps.Keys(j.refusals), func(a, b string) int {
		return cmp.Or(len(j.refusals[b])-len(j.refusals[a]), strings.Compare(a, b))
	})
	for _, reason := range reasons {
		queries := j.refusals[reason]
		j.Logf("%d times %s, as in\n%s", len(queries), reason, slices.MinFunc(queries, func(a, b string) int { return len(a) - len(b) }))
	}
	j.Logf("%d trials agree, both fail in %d, only the port fails in %d, and %d differ", j.agreed, j.failed, j.refused, j.differed)
}
