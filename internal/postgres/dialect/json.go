package dialect

// memberValues has the second column of the functions that list an object. DuckDB's json_each has many more.
var memberValues = map[string]string{"json_each": "value", "json_each_text": "json_extract_string(value, '$')"}

// rewriteJSONValues converts each argument whose position is a multiple of a step, since it may hold a timestamp.
func (r *rewriter) rewriteJSONValues(t term, step int) {
	position := 0
	for _, argument := range r.expressions(r.inside(t.name + 1)) {
		if r.At(argument[0].start).Is(",") {
			argument = argument[1:]
		}
		position++
		if len(argument) > 0 && r.isClause(argument[0]) {
			return
		}
		if len(argument) == 0 || position%step != 0 {
			continue
		}

		// The opening is attached to the lexeme before, to precede the edits within the argument.
		before := argument[0].start - 1
		r.replaceAt(before, r.At(before).Text+" "+macroPrefix+"to_json(")
		r.insertAfter(argument[len(argument)-1].end-1, ")")
	}
}

// rewriteEach turns json_each in FROM into a subquery with PostgreSQL's two columns.
func (r *rewriter) rewriteEach(t term, value string) {
	r.replaceAt(t.name, "(SELECT key, "+value+" AS value FROM json_each")
	r.insertAfter(t.coreEnd-1, ")")
	if !r.At(t.end).Is("as") && !r.isAlias(t.end) {
		r.insertAfter(t.end-1, " AS "+r.At(t.name).Text+" ")
	}
}
