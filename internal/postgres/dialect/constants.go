package dialect

import (
	"regexp"
	"strings"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// A constant in quotes gets the type of its cast, or of what it is compared with. DuckDB reads some texts in another way
// than PostgreSQL. Those go through dialect_read, whose first argument has the type to read.

var (
	// hexBytes matches the text of a bytea. DuckDB would take only the first two digits for a byte.
	hexBytes  = regexp.MustCompile(`^\\x([[:xdigit:]]{2})*$`)
	arrayText = regexp.MustCompile(`(?s)^\s*\{.*\}\s*$`)
	dateText  = regexp.MustCompile(`^\d{4}-\d\d-\d\d`)
	// zonedTime matches a timestamp with an offset or the abbreviation of a zone, except for the usual 10:00:00Z.
	zonedTime  = regexp.MustCompile(`(?i)^\s*\d+-\d+-\d+[ T]+\d+:\d\d(Z|(:[\d.]+)?(\s*[-+][\d:]+|\s+[a-z]{1,5}([-+][\d:]+)?))\s*$`)
	spacedSign = regexp.MustCompile(`[-+]\s+\d|\+\d`)
	timeUnit   = regexp.MustCompile(`\d\s*[a-df-zA-DF-Z:]`)
)

func (s syntax) matches(i int, pattern *regexp.Regexp) bool {
	text, isString := s.At(i).PlainString()
	return isString && pattern.MatchString(text)
}

const comparisons = "= <> != < <= > >="

// maxCopiedBytes bounds a name that a rewrite repeats.
const maxCopiedBytes = 130

// columnText returns the text of a term that is only a column's name, or else "".
func (s syntax) columnText(t term) string {
	isColumn := t.kind == reference && t.isBare() && !s.At(t.start).Is("null")
	if !isColumn || s.At(t.end-1).End-s.At(t.start).Start > maxCopiedBytes {
		return ""
	}

	var text strings.Builder
	for _, l := range s.Lexemes[t.start:t.end] {
		text.WriteString(l.Text)
	}
	return text.String()
}

// rewriteComparison handles the constants that the first of some terms is compared with.
func (r *rewriter) rewriteComparison(terms []term) {
	left := terms[0]
	rest := terms[1:]
	if len(rest) > 0 && r.At(left.end).Is("not") {
		rest = rest[1:]
	}
	if len(rest) < 2 {
		return
	}

	operator := r.At(rest[0].start)
	switch {
	case operator.Is(comparisons) && !r.bindsOperand(rest[1].end):
		r.readLike(left, rest[1])
		if !r.bindsOperand(left.start - 1) {
			r.readLike(rest[1], left)
		}
	case operator.Is("between") && len(rest) > 3 && r.At(rest[2].start).Is("and"):
		r.readLike(left, rest[1])
		r.readLike(left, rest[3])
	case operator.Is("in") && r.At(rest[1].start).Is("("):
		for _, element := range r.terms(r.inside(rest[1].start)) {
			if r.At(element.start-1).Is("( ,") && r.At(element.end).Is(", )") {
				r.readLike(left, element)
			}
		}
	}
}

// bindsOperand reports whether a lexeme makes the term beside it part of a formula.
func (s syntax) bindsOperand(i int) bool {
	return s.At(i).Class == sqltext.Operator || s.At(i).Is("at zone collate")
}

// readLike makes DuckDB read a constant as PostgreSQL does for the type of another operand.
func (r *rewriter) readLike(other, t term) {
	isBytes := r.matches(t.start, hexBytes)
	if !t.isBare() || !isBytes && !r.matches(t.start, arrayText) && !r.matches(t.start, zonedTime) {
		return
	}

	column := r.columnText(other)
	isInFormula := other.start < t.start && r.bindsOperand(other.start-1)
	switch {
	case column != "" && !isInFormula:
		r.readers[t.start] = "dialect_read(" + column + ", "
	case isBytes && !r.showsText(other):
		r.readers[t.start] = "dialect_bytea("
	}
}

// showsText reports whether a term is a constant, or ends with a cast to text.
func (s syntax) showsText(t term) bool {
	last := t.end - 1
	if s.At(last).Is(")") {
		last--
	}
	return t.kind == constant && t.isBare() || s.At(last).Is("text varchar") && s.At(last-1).Is(":: as")
}

// readDateLike gives a constant the type of the column that it is subtracted from. It reports whether it is a date.
func (r *rewriter) readDateLike(other, t term) bool {
	column := r.columnText(other)
	if column == "" || !r.matches(t.start, dateText) {
		return false
	}

	r.readers[t.start] = "dialect_read(" + column + ", "
	return true
}

// rewriteConstant runs after rewriteComparison has seen the terms on both sides.
func (r *rewriter) rewriteConstant(t term) {
	if r.At(t.end).Is("preceding following") && r.matches(t.start, timeUnit) {
		r.insertBefore(t.start, " INTERVAL ")
	}
	if reader := r.readers[t.start]; reader != "" {
		r.insertBefore(t.start, " "+reader)
		r.insertAfter(t.start, ")")
	}
}

// needsReading reports whether DuckDB would misread or refuse the constant at an index as a time.
func (s syntax) needsReading(i int, typeName string) bool {
	switch typeName {
	case "timestamptz", "timestamp", "date":
		return s.matches(i, zonedTime)
	case "interval":
		return s.matches(i, spacedSign)
	}
	return false
}

func (r *rewriter) rewriteTypedLiteral(t term) {
	text := r.typeNameEnd(t.start)
	if text == t.coreEnd-1 && r.needsReading(text, r.typeName(t.start)) {
		r.insertBefore(t.start, " dialect_read(NULL::")
		r.insertBefore(text, ", ")
		r.insertAfter(text, ")")
	}
}
