package dialect

import (
	"slices"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// syntax finds the operands in a query. It knows too little grammar to tell whether the query is valid.
type syntax struct {
	sqltext.Lexemes
	// partners has the index of the lexeme that closes each bracket or CASE, and 0 for all other lexemes.
	partners []int
}

// readSyntax reports false if the query's brackets do not match.
func readSyntax(query sqltext.Lexemes) (syntax, bool) {
	s := syntax{query, make([]int, len(query)+1)}
	var open []int
	for i, l := range query {
		isLabel := query.At(i - 1).Is(". as")
		inCase := len(open) > 0 && query[open[len(open)-1]].Is("case")
		switch {
		case l.Is("( [ {"), l.Is("case") && !isLabel:
			open = append(open, i)
		case l.Is(") ] }") && (inCase || len(open) == 0), l.Class == sqltext.Unclosed:
			return s, false
		case l.Is(") ] }"), l.Is("end") && inCase && !isLabel:
			s.partners[open[len(open)-1]] = i
			open = open[:len(open)-1]
		}
	}
	return s, len(open) == 0
}

// span is a range of lexemes, without the one at its end.
type span struct{ start, end int }

// inside returns what is between the bracket at an index and its partner.
func (s syntax) inside(open int) span { return span{open + 1, s.partners[open]} }

// skipParentheses returns the index after the parentheses that begin at i, or i if none do.
func (s syntax) skipParentheses(i int) int {
	if s.At(i).Is("(") {
		return s.partners[i] + 1
	}
	return i
}

type kind uint8

const (
	separator    kind = iota // a keyword, an operator or a comma
	constant                 // also a parameter
	typedLiteral             // date '2027-01-01'
	reference                // a name, which may have several parts
	call                     // with its FILTER, WITHIN GROUP and OVER
	group                    // in brackets, or CASE
)

// term is an operand with all that binds as tightly as a cast, or else one lexeme between operands.
type term struct {
	span
	kind    kind
	name    int    // the last part of the name of a reference or a call
	coreEnd int    // where its subscripts, fields and casts begin
	casts   []span // the type after each ::
}

// isBare reports whether the term has no subscripts, fields or casts.
func (t term) isBare() bool { return t.coreEnd == t.end }

// terms splits a range, without looking into brackets.
func (s syntax) terms(within span) (terms []term) {
	for i := within.start; i < within.end; {
		t := s.readTerm(i)
		terms = append(terms, t)
		i = t.end
	}
	return terms
}

func (s syntax) readTerm(i int) term {
	t := s.readCore(i)
	t.end = t.coreEnd
	if t.kind != separator {
		s.readSuffixes(&t)
	}
	return t
}

// keywords can precede an operand, so they are not the name of a function or of a literal's type.
const keywords = "select distinct all from where group having window order limit offset fetch for union intersect except " +
	"into with as on using join lateral and or not in is isnull notnull like ilike similar to between symmetric any some " +
	"when then else collate asc desc both leading trailing placing overlaps"

func (s syntax) isKeyword(i int) bool {
	l := s.At(i)
	before := s.At(i - 1)
	return l.Is(keywords) || l.Is("by") && before.Is("group order partition") || l.Is("zone") && before.Is("time") ||
		l.Is("escape") && s.At(i+1).Class == sqltext.String
}

func (s syntax) isName(i int) bool {
	return s.At(i).Class == sqltext.Word || s.At(i).Class == sqltext.QuotedName
}

func (s syntax) readCore(i int) term {
	t := term{span: span{start: i}, coreEnd: i + 1}
	switch class := s.At(i).Class; {
	case s.partners[i] > 0:
		t.kind = group
		t.coreEnd = s.partners[i] + 1
	case class == sqltext.String, class == sqltext.Number, class == sqltext.Parameter:
		t.kind = constant
	case !s.isName(i), s.isKeyword(i):
		t.kind = separator
	case s.At(s.typeNameEnd(i)).Class == sqltext.String:
		t.kind = typedLiteral
		t.coreEnd = s.typeNameEnd(i) + 1
		if s.At(i).Is("interval") {
			t.coreEnd = s.skipIntervalFields(t.coreEnd)
		}
	default:
		s.readNamed(&t)
	}
	return t
}

func (s syntax) readNamed(t *term) {
	t.kind = reference
	t.name = s.lastPart(t.start)
	t.coreEnd = t.name + 1
	if !s.At(t.coreEnd).Is("(") {
		return
	}

	t.kind = call
	end := s.skipParentheses(t.coreEnd)
	if s.At(end).Is("within") && s.At(end+1).Is("group") {
		end = s.skipParentheses(end + 2)
	}
	if s.At(end).Is("filter") && s.At(end+1).Is("(") {
		end = s.skipParentheses(end + 1)
	}
	if s.At(end).Is("over") && (s.At(end+1).Is("(") || s.isName(end+1)) {
		end = max(s.skipParentheses(end+1), end+2)
	}
	t.coreEnd = end
}

// lastPart returns the index of c in a.b.c.
func (s syntax) lastPart(i int) int {
	for s.At(i+1).Is(".") && s.isName(i+2) {
		i += 2
	}
	return i
}

func (s syntax) readSuffixes(t *term) {
	for {
		switch l := s.At(t.end); {
		case l.Is("["):
			t.end = s.partners[t.end] + 1
		case l.Is(".") && (s.isName(t.end+1) || s.At(t.end+1).Is("*")) && s.partners[t.end+1] == 0:
			t.end = s.skipParentheses(t.end + 2)
		case l.Is("::") && s.isName(t.end+1) && !s.At(t.end+1).Is("case end"):
			cast := span{t.end + 1, s.typeEnd(t.end + 1)}
			t.casts = append(t.casts, cast)
			t.end = cast.end
		default:
			return
		}
	}
}

// find returns the position of the first term that is one of some keywords or symbols, or -1.
func (s syntax) find(terms []term, list string) int {
	return slices.IndexFunc(terms, func(t term) bool { return t.kind == separator && s.At(t.start).Is(list) })
}

// isClause reports whether a keyword ends the select list or the FROM clause before it.
func (s syntax) isClause(t term) bool {
	l := s.At(t.start)
	if l.Is("from") {
		return !s.At(t.start-1).Is("distinct") || !s.At(t.start-2).Is("is not")
	}
	return l.Is("select where group having window order limit offset fetch for union intersect except into ;")
}

// castParts returns the operand and the type of a call of CAST.
func (s syntax) castParts(t term) (operand []term, target span, ok bool) {
	if t.kind != call || !s.At(t.start).Is("cast") || t.name != t.start {
		return nil, span{}, false
	}

	arguments := s.inside(t.name + 1)
	terms := s.terms(arguments)
	as := s.find(terms, "as")
	if as < 1 || as == len(terms)-1 {
		return nil, span{}, false
	}
	return terms[:as], span{terms[as].end, arguments.end}, true
}
