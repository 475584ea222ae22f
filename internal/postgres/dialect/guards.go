package dialect

import (
	"slices"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// PostgreSQL computes a division only for the rows that have passed the conditions around it. DuckDB computes the
// argument of an aggregate before its FILTER, both sides of an AND, and conditions in an order of its own. An error for
// a row that the query excludes is worse than a null for one that it keeps. So if a condition may guard any division,
// all divisions of the query give null for a divisor of zero. They must be alike, or GROUP BY would not recognize them.

const (
	guardWords = "where on having case"
	// guardedPrefix begins the name of a macro that gives null where the one with macroPrefix fails.
	guardedPrefix    = "guarded_"
	guardedFunctions = "mod div substr substring"
)

// hasGuardedFailure reports whether a range has an operation that can fail, for rows that a condition may exclude.
func (r *rewriter) hasGuardedFailure(within span, isGuarded bool) bool {
	allGuards := r.guards[len(r.Lexemes)]
	if r.At(within.start).Is("select with") && allGuards > r.guards[within.end]-r.guards[within.start] {
		isGuarded = true
	}

	for _, expression := range r.expressions(within) {
		isOneOfSeveral := r.At(expression[0].start).Is("where on having") && allGuards > 1
		mayBeGuarded := isGuarded || isOneOfSeveral || r.find(expression, "and or") >= 0
		if slices.ContainsFunc(expression, func(t term) bool { return r.termHasGuardedFailure(t, mayBeGuarded) }) {
			return true
		}
	}
	return false
}

func (r *rewriter) termHasGuardedFailure(t term, isGuarded bool) bool {
	if isGuarded && r.canFail(t) {
		return true
	}

	isFiltered := t.kind == call && r.At(r.skipParentheses(t.name+1)).Is("filter")
	for i := t.start; i < t.end; i++ {
		if r.partners[i] == 0 {
			continue
		}
		if r.hasGuardedFailure(r.inside(i), isGuarded || isFiltered) {
			return true
		}
		i = r.partners[i]
	}
	return false
}

// expressions splits a range before each comma, and before each keyword that ends an expression.
func (s syntax) expressions(within span) (expressions [][]term) {
	terms := s.terms(within)
	start := 0
	for i := 1; i <= len(terms); i++ {
		if i == len(terms) || s.isClause(terms[i]) || s.At(terms[i].start).Is(", join on when then else") {
			expressions = append(expressions, terms[start:i])
			start = i
		}
	}
	return expressions
}

func (s syntax) canFail(t term) bool {
	if t.kind == call && s.At(t.name).Is(guardedFunctions) {
		last := s.partners[t.name+1] - 1
		endsWithNumber := s.At(last).Class == sqltext.Number && s.At(last-1).Is(", from for")
		return !endsWithNumber
	}
	_, isVariable := s.variableDivisor(t.start)
	return isVariable
}

// variableDivisor returns the right operand of the operator at an index, if that divides by more than a constant.
func (s syntax) variableDivisor(i int) (divisor span, ok bool) {
	if !s.At(i).Is("/ %") {
		return span{}, false
	}

	divisor = span{i + 1, i}
	for {
		start := divisor.end + 1
		if s.At(start).Is("+ -") {
			start++
		}

		t := s.readTerm(start)
		if t.kind == separator {
			return span{}, false
		}
		ok = ok || t.kind != constant
		divisor.end = t.end
		if !s.At(t.end).Is("^") {
			return divisor, ok
		}
	}
}

// guardDivisor makes a divisor of zero null.
func (r *rewriter) guardDivisor(operator int) {
	if divisor, ok := r.variableDivisor(operator); ok {
		r.insertBefore(divisor.start, " dialect_divisor(")
		r.insertAfter(divisor.end-1, ")")
	}
}
