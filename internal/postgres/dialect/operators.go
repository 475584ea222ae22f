package dialect

import (
	"errors"
	"regexp"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// operators has the macros for the operators that DuckDB's parser treats specially or refuses.
var operators = map[string]string{
	"~": "~@", "!~": "!~@", "->": "->@", "->>": "->>@", "#>": "@->", "#>>": "@->>", "?": "@@@",
	"@>": "@>@", "<@": "<@@", "&&": "&&@",
}

var errSimilar = errors.New("SIMILAR TO needs one string or parameter as its pattern, without ESCAPE: use ~ instead")

func (r *rewriter) rewriteSeparator(i int) {
	l := r.At(i)
	next := r.At(i + 1)
	switch {
	case l.Is("-> ->>") && r.isPlainMember(i+1):
		r.replaceAt(i, " "+l.Text+"@@ ")
	case l.Class == sqltext.Operator && operators[l.Text] != "" && !next.Is("any all some"):
		r.replaceAt(i, " "+operators[l.Text]+" ")
	case l.Is("~ !~"):
		r.err = errors.New("~ cannot be used with ANY or ALL: join the patterns with |")
	case l.Is("=") && next.Is("any some"):
		r.rewriteMembership(i, "=@")
	case l.Is("<> !=") && next.Is("all"):
		r.rewriteMembership(i, "<>@")
	case l.Is("like ilike") && next.Is("any some all"):
		r.rewritePatterns(i)
	case l.Is("/ %") && r.isGuarded:
		r.guardDivisor(i)
	case l.Is("to") && r.At(i-1).Is("similar"):
		r.rewriteSimilar(r.readTerm(i + 1))
	}
}

var plainMember = regexp.MustCompile(`^(?:'[A-Za-z_]\w*'|\d{1,9})$`)

// isPlainMember reports whether a lexeme is a word in quotes or an index, and the whole operand of an arrow.
func (s syntax) isPlainMember(i int) bool {
	next := s.At(i + 1)
	bindsTighter := next.Is(":: [ + - * / % ^ collate at") || next.Class == sqltext.String
	return plainMember.MatchString(s.At(i).Text) && !bindsTighter
}

// mayBeText reports whether a lexeme is a string or a parameter.
func (s syntax) mayBeText(i int) bool {
	return s.At(i).Class == sqltext.String || s.At(i).Class == sqltext.Parameter
}

// rewriteMembership handles = ANY and <> ALL with a constant, which may be text, or a column, which may be null.
func (r *rewriter) rewriteMembership(i int, operator string) {
	array := i + 3
	switch {
	case !r.At(array - 1).Is("("):
	case r.mayBeText(array) && r.At(array+1).Is(")"):
		r.replace(span{i, i + 2}, " "+operator+"@ ")
	case r.isName(array) && r.At(r.lastPart(array)+1).Is(")"):
		r.replace(span{i, i + 2}, " "+operator+" ")
	}
}

// rewritePatterns handles LIKE with ANY or ALL. The operator has a * for ILIKE, and a & if all patterns must match.
func (r *rewriter) rewritePatterns(i int) {
	if !r.At(i+2).Is("(") || r.At(i+3).Is("select with values") {
		return
	}

	words := span{i, i + 2}
	operator := "~~"
	if r.At(i - 1).Is("not") {
		words.start--
		operator = "!~~"
	}
	if r.At(i).Is("ilike") {
		operator += "*"
	}
	if r.At(i + 1).Is("all") {
		operator += "&"
	}
	r.replace(words, " "+operator+"@ ")
}

func (r *rewriter) rewriteSimilar(pattern term) {
	next := r.At(pattern.end)
	if !r.mayBeText(pattern.start) || next.Class == sqltext.Operator || next.Is("escape") {
		r.err = errSimilar
		return
	}
	r.insertBefore(pattern.start, " dialect_similar(")
	r.insertAfter(pattern.end-1, ")")
}

// rewriteAmongOperators handles the first of some terms, if it is a whole operand of a subtraction or is joined to text.
func (r *rewriter) rewriteAmongOperators(terms []term, within span) {
	t := terms[0]
	before := r.At(t.start - 1)
	after := r.At(t.end)
	if !r.mayHaveAnyType(t) || before.Is("+ - * / % ^ zone collate") || before.Is("on") && r.At(t.start-2).Is("distinct") {
		return
	}

	isArgument := r.At(within.start-2).Is("concat concat_ws") && before.Is("( ,") && after.Is(", )")
	isJoined := before.Is("||") || after.Is("||")
	isSubtraction := after.Is("-") && len(terms) > 2 && !r.At(terms[2].end).Is(bindsTighterThanMinus)
	if isSubtraction && !r.mayHaveAnyType(terms[2]) {
		isSubtraction = r.readDateLike(t, terms[2])
	}

	switch {
	case isSubtraction && r.minuses[terms[2].end]-r.minuses[t.start] <= maxMinuses:
		r.insertBefore(t.start, " dialect_minus(")
		r.replaceAt(t.end, ",")
		r.insertAfter(terms[2].end-1, ")")
	case isArgument, isJoined && !after.Is("+ -") && !after.Is(bindsTighterThanMinus):
		r.insertBefore(t.start, " "+r.formFor(t.span, "dialect_joinable")+"(")
		r.insertAfter(t.end-1, ")")
	}
}

const (
	bindsTighterThanMinus = "* / // % ^ at collate"
	// maxMinuses bounds the nesting of dialect_minus, which DuckDB expands into four copies of its operands. A longer
	// formula hardly is the difference of two moments.
	maxMinuses = 4
)

// countBefore returns for each index how many of the lexemes before it are in a list.
func countBefore(query sqltext.Lexemes, list string) []int {
	counts := make([]int, len(query)+1)
	for i, l := range query {
		counts[i+1] = counts[i]
		if l.Is(list) {
			counts[i+1]++
		}
	}
	return counts
}

// mayHaveAnyType reports whether a term is an operand other than a number, a string or an interval.
func (s syntax) mayHaveAnyType(t term) bool {
	isLiteral := t.kind == constant && t.isBare() && s.At(t.start).Class != sqltext.Parameter
	return t.kind != separator && !isLiteral && !s.At(t.start).Is("interval null")
}
