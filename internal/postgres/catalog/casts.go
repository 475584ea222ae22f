package catalog

import "github.com/korvet-io/korvet/internal/query/sqltext"

// objectKinds has, for each type that is both an OID and a name, the kind of object that it identifies.
var objectKinds = map[string]string{
	"regclass": "relation", "regtype": "type", "regnamespace": "schema", "regproc": "function",
}

// cast turns x::regclass, CAST(x AS regclass) and their like into calls of macros.
func (r *rewriter) cast(i int) {
	q := r.query
	last := skipQualifier(q, i+1)
	kind := objectKinds[q.At(last).Name()]
	if kind == "" {
		return
	}

	if q[i].Is("::") && i > 0 {
		start := q[r.starts[i-1]].Start
		call := " " + r.conversion(kind, last)
		r.openings = append(r.openings, sqltext.Edit{Start: start, End: start, Replacement: call})
		r.replace(i, last, ")")
		return
	}

	if q[i].Is("as") && q.At(last+1).Is(")") {
		opening := r.partners[last+1]
		if q.At(opening - 1).Is("cast") {
			r.replace(opening-1, opening, " "+r.conversion(kind, last+1))
			r.replace(i, last, "")
		}
	}
}

// conversion returns the start of the call that replaces the cast that ends at last. DuckDB has no type that compares
// like a number and prints like a name. So a further cast decides which one the value is. Without one, a name is
// taken to be cast for its OID, and an OID for its name.
func (r *rewriter) conversion(kind string, last int) string {
	if kind == "function" { // korvet lists no functions, so they have no OIDs.
		return "korvet_procedure("
	}

	macro := "korvet_other"
	if r.query.At(last + 1).Is(":: as") {
		switch r.query.At(skipQualifier(r.query, last+2)).Name() {
		case "text", "varchar":
			macro = "korvet_name"
		case "oid", "int", "int4", "int8", "integer", "bigint":
			macro = "korvet_oid"
		}
	}
	return macro + "('" + kind + "', "
}

// beforeOperand are the keywords that can precede a parenthesis without being a function's name.
const beforeOperand = "select distinct where having on by and or not case when then else between like ilike from all"

// operandStarts returns for each lexeme the first one of the operand that ends there, such as t.f(x)[1]::text.
func operandStarts(query sqltext.Lexemes, partners []int) []int {
	starts := make([]int, len(query))
	for i := range query {
		opening := partners[i]
		isClosing := 0 <= opening && opening < i
		before := query.At(opening - 1)
		isCallOrIndex := (before.Name() != "" && !before.Is(beforeOperand)) || before.Is(") ]")

		switch {
		case isClosing && isCallOrIndex:
			starts[i] = starts[opening-1]
		case isClosing:
			starts[i] = opening
		case i >= 2 && query[i-1].Is(". ::"):
			starts[i] = starts[i-2]
		default:
			starts[i] = i
		}
	}
	return starts
}
