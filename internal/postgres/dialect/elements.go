package dialect

import (
	"slices"
	"strconv"
)

// DuckDB cannot group by unnest in a select list. Moving the call to the end of FROM gives the same rows.

// moveGroupedUnnest handles a query that groups by its only unnest, if that is a whole item and takes a column. It
// returns the calls that it has replaced, by their start.
func (r *rewriter) moveGroupedUnnest(terms []term) map[int]bool {
	from := r.find(terms, "from")
	group := r.find(terms, "group")
	first := slices.IndexFunc(terms, r.isUnnest)
	if first < 1 || from < first || group < from || r.find(terms[:group], setOperators) >= 0 {
		return nil
	}

	item := terms[first]
	column := r.unnestedColumn(item)
	isItem := r.At(item.start-1).Is("select distinct ,") && (r.At(item.end).Is("as , from") || r.isAlias(item.end))
	if column == "" || !isItem || slices.ContainsFunc(terms[first+1:from], r.isUnnest) {
		return nil
	}

	calls, isGrouped := r.findUses(terms[group:], item, r.positionOf(terms[:first]))
	if !isGrouped {
		return nil
	}

	moved := map[int]bool{}
	for _, t := range calls {
		r.replace(t.span, " dialect_element ")
		moved[t.start] = true
	}

	next := terms[from+1+slices.IndexFunc(terms[from+1:], r.isClause)]
	r.replaceAt(next.start, ", unnest("+column+") AS dialect_elements(dialect_element) "+r.At(next.start).Text)
	return moved
}

// positionOf returns the position of the item that follows the start of a select list.
func (s syntax) positionOf(before []term) string {
	position := 1
	for _, t := range before {
		if s.At(t.start).Is(",") {
			position++
		}
	}
	return strconv.Itoa(position)
}

// findUses returns an unnest with its repetitions in the clauses from GROUP BY on. It reports whether GROUP BY has the
// item's position, its alias or its formula.
func (s syntax) findUses(clauses []term, item term, position string) (calls []term, isGrouped bool) {
	column := s.unnestedColumn(item)
	alias := s.At(item.end)
	if alias.Is("as") {
		alias = s.At(item.end + 1)
	}

	calls = []term{item}
	inGroupBy := false
	for _, t := range clauses {
		l := s.At(t.start)
		if l.Is(setOperators) {
			break
		}
		if s.isClause(t) {
			inGroupBy = l.Is("group")
		}

		isRepeated := s.isUnnest(t) && s.unnestedColumn(t) == column
		if isRepeated {
			calls = append(calls, t)
		}
		isAlias := t.kind == reference && l.Name() == alias.Name() && l.Text != column
		isLabel := t.end == t.start+1 && (l.Text == position || isAlias)
		isGrouped = isGrouped || inGroupBy && s.At(t.start-1).Is("by ,") && (isRepeated || isLabel)
	}
	return calls, isGrouped
}

func (s syntax) isUnnest(t term) bool {
	return t.kind == call && t.isBare() && s.At(t.start).Is("unnest")
}

func (s syntax) unnestedColumn(call term) string {
	arguments := s.terms(s.inside(call.name + 1))
	if len(arguments) != 1 {
		return ""
	}
	return s.columnText(arguments[0])
}
