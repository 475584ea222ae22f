package dialect

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// synonyms has DuckDB's names for functions that need no macro. Those of jsonb are looked up as those of json.
var synonyms = map[string]string{
	"json_build_object": "json_object", "json_build_array": "json_array", "json_object_agg": "json_group_object",
	"row_to_json": macroPrefix + "to_json", "array_to_json": macroPrefix + "to_json",
	"json_agg": "array_agg", "every": "bool_and", "character_length": macroPrefix + "char_length",
}

// setFunctions return rows in PostgreSQL, and their macros a list. Some have a column with a name of its own.
var setFunctions = map[string]string{
	"generate_series": "", "regexp_matches": "", "regexp_split_to_table": "", "json_object_keys": "",
	"json_array_elements": "value", "json_array_elements_text": "value",
}

// rewriteCall returns the macro or function that the call becomes the argument of, if any.
func (r *rewriter) rewriteCall(t term, isTable bool) (outer string) {
	if t.name != t.start {
		return ""
	}
	if operand, target, ok := r.castParts(t); ok {
		r.rewriteCastCall(t, span{operand[0].start, target.start - 1}, target)
		return ""
	}

	name := strings.Replace(r.At(t.name).Name(), "jsonb", "json", 1)
	if name == "generate_series" && isTable && r.hasLargeNumber(t) {
		// DuckDB's own series is of bigints, but does not have to fit into memory.
		r.nameTableColumn(t, "")
		return ""
	}
	if value, isEach := memberValues[name]; isEach && isTable {
		r.rewriteEach(t, value)
		return ""
	}
	if function := r.chooseFunction(name, t); function != "" {
		r.replaceAt(t.name, function)
	}

	column, returnsSet := setFunctions[name]
	switch {
	case returnsSet:
		outer = "unnest"
	case name == "json_agg":
		outer = macroPrefix + "to_json"
	case name == "json_build_object", name == "json_object_agg":
		r.rewriteJSONValues(t, 2)
	case name == "json_build_array":
		r.rewriteJSONValues(t, 1)
	case name == "corr", name == "regr_slope", name == "regr_intercept":
		outer = "dialect_null_for_nan"
	case name == "sum":
		outer = r.rewriteSummand(t)
	case name == "extract", name == "substring":
		r.separateWithCommas(t)
	case name == "percentile_cont":
		r.rewritePercentile(t)
	}

	if outer != "" {
		r.insertAfter(t.coreEnd-1, ")")
	}
	if isTable && name == "string_to_array" { // Grafana reads the array as a table of one row.
		r.insertBefore(t.start, " unnest([")
		r.insertAfter(t.coreEnd-1, "])")
	}
	if isTable && (returnsSet || name == "unnest" || name == "string_to_array") {
		r.nameTableColumn(t, column)
	}
	return outer
}

func (s syntax) hasLargeNumber(call term) bool {
	return slices.ContainsFunc(s.terms(s.inside(call.name+1)), func(argument term) bool {
		number, _ := strconv.ParseFloat(s.At(argument.start).Text, 64)
		return argument.kind == constant && number >= 1e6
	})
}

// chooseFunction returns "" if the call keeps its function.
func (r *rewriter) chooseFunction(name string, t term) string {
	switch {
	case name == "extract" && r.At(t.name+2).Is("epoch") && r.At(t.coreEnd).Is("/"):
		// The quotient is a DOUBLE anyway, and dashboards compute it for each row.
		return macroPrefix + "date_part"
	case name == "round" && r.numerics[t.coreEnd] > r.numerics[t.start] && r.find(r.terms(r.inside(t.name+1)), ",") < 0:
		// The argument is likely a DOUBLE that stands for a numeric.
		return "dialect_round_away"
	case (name == "round" || name == "trunc") && r.endsWithColumn(t):
		return "dialect_" + name + "_by"
	case name == "date_trunc" && r.matches(t.name+2, longPeriod):
		return "dialect_trunc_long"
	case name == "coalesce" && r.endsWithArrayText(t):
		return "dialect_coalesce"
	case r.isGuarded && r.At(t.name).Is(guardedFunctions):
		return guardedPrefix + name
	case replacedFunctions()[name]:
		return macroPrefix + name
	}
	return synonyms[name]
}

var longPeriod = regexp.MustCompile(`(?i)^(century|millennium)$`)

// endsWithColumn reports whether the last of a call's several arguments is a column.
func (s syntax) endsWithColumn(call term) bool {
	terms := s.terms(s.inside(call.name + 1))
	return len(terms) > 2 && terms[len(terms)-1].kind == reference && s.At(terms[len(terms)-2].start).Is(",")
}

// endsWithArrayText reports whether a call has two arguments, of which the second is a constant such as '{}'.
func (s syntax) endsWithArrayText(call term) bool {
	arguments := s.inside(call.name + 1)
	terms := s.terms(arguments)
	return s.matches(arguments.end-1, arrayText) && len(terms) > 2 && s.find(terms, ",") == len(terms)-2 &&
		terms[len(terms)-1].kind == constant
}

func (r *rewriter) rewriteCastCall(t term, operand, target span) {
	macro, rest := r.rewriteCast(operand, target)
	if macro != "" {
		r.replaceAt(t.name, macro)
		r.replace(span{operand.end, target.end}, rest)
	}
}

func (r *rewriter) rewriteSummand(t term) (outer string) {
	arguments := r.inside(t.name + 1)
	if arguments.start == arguments.end {
		return ""
	}

	r.wrap(arguments, "dialect_summand", "order")
	return "dialect_sum"
}

func (r *rewriter) rewritePercentile(t term) {
	within := r.skipParentheses(t.name + 1)
	if r.At(within).Is("within") && r.At(within+2).Is("(") && r.At(within+3).Is("order") && r.At(within+4).Is("by") {
		r.wrap(span{within + 5, r.partners[within+2]}, "dialect_continuous", "asc desc")
	}
}

// wrap puts an argument into a macro, up to one of some keywords. It replaces the lexemes on both sides, so that the
// edits within the argument stay inside.
func (r *rewriter) wrap(argument span, macro, endings string) {
	terms := r.terms(argument)
	if end := r.find(terms, endings); end >= 0 {
		argument.end = terms[end].start
	}
	if r.At(argument.start).Is("distinct all") {
		argument.start++
	}

	r.replaceAt(argument.start-1, r.At(argument.start-1).Text+" "+macro+"(")
	r.replaceAt(argument.end, ") "+r.At(argument.end).Text)
}

// separateWithCommas turns extract(field FROM x) and substring(x FROM start FOR length) into plain calls.
func (r *rewriter) separateWithCommas(t term) {
	terms := r.terms(r.inside(t.name + 1))
	from := r.find(terms, "from")
	length := r.find(terms, "for")
	if from < 0 && length >= 0 {
		r.replaceAt(terms[length].start, ", 1,")
		return
	}
	if from < 0 || length >= 0 && length < from {
		return
	}

	r.replaceAt(terms[from].start, ",")
	if length >= 0 {
		r.replaceAt(terms[length].start, ",")
	}
	if field := r.At(t.name + 2); r.At(t.name).Is("extract") && from == 1 && field.Class == sqltext.Word {
		r.replaceAt(t.name+2, "'"+field.Name()+"'")
	}
}
