package dialect

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// rewriteCast returns the macro that takes the place of a cast, and its arguments after the operand. If DuckDB's cast
// can stay, it makes the edits itself, and returns no macro.
func (r *rewriter) rewriteCast(operand, target span) (macro, rest string) {
	name := r.typeName(target.start)
	if name == "jsonb" || r.At(target.start).Is("float") && !r.At(target.start+1).Is("(") {
		r.replaceAt(r.lastPart(target.start), strings.TrimSuffix(name, "b"))
	}

	isText := operand.end == operand.start+1 && r.mayBeText(operand.start)
	if r.At(target.end - 1).Is("]") {
		if isText {
			r.insertBefore(operand.start, " dialect_list_text(")
			r.insertAfter(operand.start, ")")
		}
		return "", ""
	}

	if isText && r.needsReading(operand.start, name) {
		r.insertBefore(operand.start, " dialect_read(NULL::"+name+", ")
		r.insertAfter(operand.start, ")")
	}

	sizes := r.typeSizes(target)
	switch name {
	case "timestamptz":
		if len(sizes) > 0 {
			return "dialect_timestamptz", ", " + sizes[0]
		}
	case "numeric":
		return r.numericMacro(operand, sizes)
	case "text", "varchar", "bpchar":
		if len(sizes) > 0 {
			return "dialect_varchar", ", " + sizes[0]
		}
		if name == "bpchar" && !r.At(target.start).Is("bpchar") {
			return "dialect_varchar", ", 1"
		}
		if !isText {
			return r.formFor(operand, "dialect_text"), ""
		}
	case "time":
		if target.end == target.start+1 {
			return "dialect_time", ""
		}
	case "int2", "int4", "int8":
		if isText && r.matches(operand.start, fractionText) {
			r.err = errors.New("text with a fraction is not an integer: cast it to numeric first")
		}
		// DuckDB's average is a DOUBLE, whose half a cast would round to the even number.
		if r.At(operand.start).Is("avg") && r.skipParentheses(operand.start+1) == operand.end {
			return "dialect_round_to", ", '" + name + "'"
		}
	case "bytea":
		if isText && r.matches(operand.start, hexBytes) {
			return "dialect_bytea", ""
		}
	}
	return "", ""
}

// formFor chooses between a macro that is free for each row, and its form that DuckDB plans quickly for any operand.
func (s syntax) formFor(operand span, macro string) string {
	for s.At(operand.start).Is("(") && s.partners[operand.start] == operand.end-1 {
		operand = s.inside(operand.start)
	}
	const longestName = 7 // catalog.schema.table.column
	if operand.end-operand.start <= longestName && s.lastPart(operand.start) == operand.end-1 {
		return macro
	}
	return macro + "_once"
}

// typeSizes returns the numbers in a type's parentheses.
func (s syntax) typeSizes(target span) (sizes []string) {
	for i := target.start; i < min(target.end, target.start+8); i++ {
		if s.At(i).Class == sqltext.Number {
			sizes = append(sizes, s.At(i).Text)
		}
	}
	return sizes
}

var (
	decimalText  = regexp.MustCompile(`^[-+]?\d*\.?(\d*)$`)
	fractionText = regexp.MustCompile(`^\s*[-+]?\d*\.\d+\s*$`)
)

func (r *rewriter) numericMacro(operand span, sizes []string) (macro, rest string) {
	if len(sizes) > 0 {
		sizes = append(sizes, "0")
		return "dialect_decimal", fmt.Sprintf(", %s, %s", sizes[0], sizes[1])
	}

	if operand.end == operand.start+1 {
		text, isString := r.At(operand.start).PlainString()
		if match := decimalText.FindStringSubmatch(text); isString && match != nil {
			return "dialect_decimal", fmt.Sprintf(", 38, %d", len(match[1]))
		}
	}
	return "dialect_numeric", ""
}
