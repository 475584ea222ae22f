package dialect

import (
	"cmp"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// nameTableColumn names the column of a function in FROM. In PostgreSQL the function's alias stands for its value,
// whereas DuckDB would take it for a struct of the row.
func (r *rewriter) nameTableColumn(t term, ownName string) {
	end := t.end
	hasOrdinality := r.At(end).Is("with") && r.At(end+1).Is("ordinality")
	if hasOrdinality {
		end += 2
	}

	alias := end
	if r.At(alias).Is("as") {
		alias++
	}
	switch {
	case !r.isAlias(alias):
		function := r.At(t.name).Name()
		r.insertAfter(end-1, " AS "+sqltext.Identifier(function)+"("+sqltext.Identifier(cmp.Or(ownName, function))+") ")
	case r.At(alias + 1).Is("("):
	case ownName != "" && r.ownersOfValue[r.At(alias).Name()]:
		r.insertAfter(alias, "("+ownName+")")
	default:
		r.insertAfter(alias, "("+sqltext.Identifier(r.At(alias).Name())+")")
	}
}

// isAlias reports whether the lexeme after a table is its alias.
func (s syntax) isAlias(i int) bool {
	return s.isName(i) && !s.isKeyword(i) && !s.At(i).Is("left right full inner cross natural case end")
}
