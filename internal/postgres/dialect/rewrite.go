package dialect

import (
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// editor collects the edits to a query.
type editor struct {
	syntax
	edits []sqltext.Edit
}

func (e *editor) replace(lexemes span, text string) {
	e.edits = append(e.edits, sqltext.Edit{Start: e.At(lexemes.start).Start, End: e.At(lexemes.end - 1).End, Replacement: text})
}

func (e *editor) replaceAt(i int, text string) { e.replace(span{i, i + 1}, text) }

func (e *editor) insertBefore(i int, text string) {
	e.edits = append(e.edits, sqltext.Edit{Start: e.At(i).Start, End: e.At(i).Start, Replacement: text})
}

func (e *editor) insertAfter(i int, text string) {
	e.edits = append(e.edits, sqltext.Edit{Start: e.At(i).End, End: e.At(i).End, Replacement: text})
}

// Rewrite returns the edits that make a query use the macros of Setup. It fails for a query that DuckDB would answer
// wrongly. A query with a syntax error is left for DuckDB to report.
func Rewrite(query sqltext.Lexemes) ([]sqltext.Edit, error) {
	s, ok := readSyntax(query)
	if !ok {
		return nil, nil
	}

	r := rewriter{editor: editor{syntax: s}, ownersOfValue: map[string]bool{}, readers: map[int]string{}}
	r.joined = s.joinedTables()
	r.guards = countBefore(query, guardWords)
	r.minuses = countBefore(query, "-")
	r.numerics = countBefore(query, "/ avg numeric decimal")
	for i, l := range query {
		if l.Name() == "value" && query.At(i-1).Is(".") {
			r.ownersOfValue[query.At(i-2).Name()] = true
		}
	}

	r.isGuarded = r.hasGuardedFailure(span{0, len(query)}, false)
	r.rewriteWithin(span{0, len(query)})
	if r.err != nil {
		return nil, r.err
	}
	return slices.DeleteFunc(r.edits, func(e sqltext.Edit) bool { return e.Start == e.End && e.Replacement == "" }), nil
}

type rewriter struct {
	editor
	err error
	// These count lexemes up to each index. Numerics are those that can make a DOUBLE of PostgreSQL's numeric.
	minuses, numerics, guards []int
	// ownersOfValue has each x for which the query has x.value.
	ownersOfValue map[string]bool
	// joined has the tables whose rows an outer join may leave out.
	joined map[string]bool
	// readers has the start of the call that reads a constant, by the constant's index.
	readers map[int]string
	// isGuarded is set if a division by zero must give null.
	isGuarded bool
}

func (r *rewriter) rewriteWithin(within span) {
	// FROM also separates the arguments of some functions, and a join can be in parentheses.
	isQuery := false
	inFrom := false
	terms := r.terms(within)
	moved := r.moveGroupedUnnest(terms)
	for i, t := range terms {
		first := r.At(t.start)
		if r.isClause(t) {
			isQuery = isQuery || first.Is("select") || i == 0
			inFrom = isQuery && first.Is("from")
		}

		before := r.At(t.start - 1)
		isTable := before.Is("join lateral") || inFrom && before.Is("from ,")
		switch {
		case moved[t.start]:
		case t.kind == separator:
			r.rewriteSeparator(t.start)
		case before.Is("as") && t.kind != group, t.kind == call && r.definesTable(t):
			r.rewriteBrackets(t)
		default:
			r.rewriteComparison(terms[i:])
			r.rewriteAmongOperators(terms[i:], within)
			r.rewriteOperand(t, isTable)
		}
	}
}

// definesTable reports whether what looks like a call is name(columns) in a WITH clause.
func (r *rewriter) definesTable(t term) bool {
	return r.At(t.end).Is("as") && r.At(t.end+1).Is("( materialized not")
}

func (r *rewriter) rewriteBrackets(t term) {
	for i := t.start; i < t.end; i++ {
		if r.partners[i] > 0 {
			r.rewriteWithin(r.inside(i))
			i = r.partners[i]
		}
	}
}

// rewriteOperand puts a term into the macros for its function and its casts. Each step closes the parenthesis of the
// macro that it returns.
func (r *rewriter) rewriteOperand(t term, isTable bool) {
	// Insertions at one place keep their order, and the outermost macro is known last.
	opening := len(r.edits)
	r.insertBefore(t.start, "")
	r.rewriteBrackets(t)

	var macros []string
	switch t.kind {
	case call:
		macros = append(macros, r.rewriteCall(t, isTable))
	case constant:
		r.rewriteConstant(t)
	case typedLiteral:
		r.rewriteTypedLiteral(t)
	case reference:
		macros = append(macros, r.rewriteRow(t))
	}
	for _, target := range t.casts {
		operand := span{t.start, target.start - 1}
		macro, rest := r.rewriteCast(operand, target)
		if macro != "" {
			r.replace(span{operand.end, target.end}, rest+")")
		}
		macros = append(macros, macro)
	}

	var text strings.Builder
	for _, macro := range slices.Backward(macros) {
		if macro != "" {
			text.WriteString(" " + macro + "(")
		}
	}
	r.edits[opening].Replacement = text.String()
}
