package dialect

// A table's name stands for its row. In DuckDB that is a struct, which is not null even if an outer join has found no
// row. A column may have the same name as a table, so the macros test the type.

// joinedTables returns the names and aliases of the tables beside a JOIN, if the query has an outer join.
func (s syntax) joinedTables() map[string]bool {
	names := map[string]bool{}
	hasOuterJoin := false
	for i, l := range s.Lexemes {
		if !l.Is("from join") {
			continue
		}
		hasOuterJoin = hasOuterJoin || s.At(i-1).Is("left right full outer")

		table := i + 1
		if s.At(table).Is("lateral") {
			table++
		}
		name := s.lastPart(table)
		alias := max(s.skipParentheses(table), name+1)
		if s.At(alias).Is("as") {
			alias++
		}
		if s.isAlias(alias) {
			name = alias
		}
		if s.isName(name) {
			names[s.At(name).Name()] = true
		}
	}

	if !hasOuterJoin {
		return nil
	}
	return names
}

const rowFunctions = "count to_json to_jsonb row_to_json json_agg jsonb_agg array_agg"

// rewriteRow returns the macro for a reference such as o or o.*, if it stands for the row of a joined table.
func (r *rewriter) rewriteRow(t term) (macro string) {
	hasStar := t.end == t.start+3 && r.At(t.end-1).Is("*")
	if t.end != t.start+1 && !hasStar || !r.joined[r.At(t.start).Name()] {
		return ""
	}

	opening := t.start - 1
	if r.At(opening).Is("distinct") {
		opening--
	}
	isArgument := r.At(opening).Is("(") && r.At(opening-1).Is(rowFunctions) && r.At(t.end).Is(") order")
	switch {
	case isArgument, r.At(t.end).Is("is") && r.At(t.end+1).Is("null"):
		macro = "dialect_row"
	case r.At(t.end).Is("is") && r.At(t.end+1).Is("not") && r.At(t.end+2).Is("null"):
		macro = "dialect_full_row"
	default:
		return ""
	}

	if hasStar {
		r.replace(span{t.start + 1, t.end}, "")
	}
	r.insertAfter(t.end-1, ")")
	return macro
}
