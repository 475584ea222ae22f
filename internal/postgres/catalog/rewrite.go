package catalog

import (
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// informationSchema is the database in which Setup keeps PostgreSQL's information_schema.
const informationSchema = `"information schema"`

// DuckDB has these in a pg_catalog of its own, where they would give invented answers.
var (
	unsupportedViews     = strings.Fields("pg_prepared_statements pg_sequences")
	unsupportedFunctions = strings.Fields(`current_query format_pg_type has_any_column_privilege has_column_privilege
		has_database_privilege has_foreign_data_wrapper_privilege has_function_privilege has_language_privilege
		has_sequence_privilege has_server_privilege has_tablespace_privilege inet_client_addr inet_client_port
		inet_server_addr inet_server_port map_to_pg_oid pg_conf_load_time pg_conversion_is_visible pg_has_role
		pg_is_other_temp_schema pg_my_temp_schema pg_opclass_is_visible pg_operator_is_visible pg_opfamily_is_visible
		pg_postmaster_start_time pg_ts_config_is_visible pg_ts_dict_is_visible pg_ts_parser_is_visible
		pg_ts_template_is_visible shobj_description`)
)

// Rewrite returns the edits that point a query at the objects of Setup. It fails if the query needs a part of the
// catalog that DuckDB would answer wrongly. DuckDB itself reports the other missing parts.
func Rewrite(query sqltext.Lexemes) ([]sqltext.Edit, error) {
	r := rewriter{query: query, partners: query.Partners()}
	r.starts = operandStarts(query, r.partners)

	for i := range query {
		if err := checkSupported(query, i); err != nil {
			return nil, err
		}
		r.qualifier(i)
		r.function(i)
		r.operator(i)
		r.keyMember(i)
		r.collation(i)
		r.cast(i)
	}

	// Of the calls that open at one place, the last found is the outermost.
	slices.Reverse(r.openings)
	return append(r.edits, r.openings...), nil
}

func checkSupported(query sqltext.Lexemes, i int) error {
	name := sqltext.FoldCase(query[i].Name())
	isCall := query.At(i + 1).Is("(")
	if slices.Contains(unsupportedViews, name) || (isCall && slices.Contains(unsupportedFunctions, name)) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "korvet's catalog does not have %s", name)
	}
	return nil
}

type rewriter struct {
	query    sqltext.Lexemes
	partners []int
	starts   []int // see operandStarts

	edits    []sqltext.Edit
	openings []sqltext.Edit // insertions before an operand
}

// replace takes the indexes of the first and the last lexeme.
func (r *rewriter) replace(first, last int, text string) {
	r.edits = append(r.edits, sqltext.Edit{Start: r.query[first].Start, End: r.query[last].End, Replacement: text})
}

// isQualifier reports whether a lexeme is a schema's name before a dot. DuckDB ignores the case of quoted names too.
func isQualifier(query sqltext.Lexemes, i int, schema string) bool {
	return strings.EqualFold(query.At(i).Name(), schema) && query.At(i+1).Is(".")
}

// qualifier replaces the name of a system schema, together with the database's name before it.
func (r *rewriter) qualifier(i int) {
	first := i
	if r.query.At(i-1).Is(".") && r.query.At(i-2).Name() != "" {
		first = i - 2
	}

	isOperator := r.query.At(i-2).Is("operator") && r.query.At(i-1).Is("(")
	switch {
	case isQualifier(r.query, i, "information_schema"):
		r.replace(first, i, " "+informationSchema)
	case isQualifier(r.query, i, "pg_catalog") && !isOperator && !isDefaultCollation(r.query, i+2):
		r.replace(first, i+1, " ")
	}
}

// function rewrites the calls that a macro of the same name cannot answer.
func (r *rewriter) function(i int) {
	if !r.query.At(i + 1).Is("(") {
		return
	}

	switch name := sqltext.FoldCase(r.query[i].Name()); {
	case name == "current_setting" || name == "version": // The engine needs DuckDB's own.
		r.replace(i, i, " korvet_"+name)
	case name == "pg_get_keywords" && r.query.At(i+2).Is(")"): // The engine allows few table functions, so it is a view.
		r.replace(i+1, i+2, " ")
	}
}

// operator turns OPERATOR(pg_catalog.~) into ~.
func (r *rewriter) operator(i int) {
	q := r.query
	isNamed := q[i].Is("operator") && q.At(i+1).Is("(") && isQualifier(q, i+2, "pg_catalog")
	if isNamed && q.At(i+4).Class == sqltext.Operator && q.At(i+5).Is(")") {
		r.replace(i, i+5, " "+q[i+4].Text+" ")
	}
}

// keyMember turns = ANY(i.indkey) into IN i.indkey. For DuckDB, the former is a subquery, which an outer join refuses.
func (r *rewriter) keyMember(i int) {
	q := r.query
	isAny := q[i].Is("=") && q.At(i+1).Is("any") && q.At(i+2).Is("(") && q.At(i+6).Is(")")
	if isAny && q[i+3].Class == sqltext.Word && q[i+4].Is(".") && q[i+5].Is("indkey conkey") {
		r.replace(i, i+2, " IN ")
		r.replace(i+6, i+6, " ")
	}
}

// collation removes COLLATE pg_catalog.default, which DuckDB does not know.
func (r *rewriter) collation(i int) {
	if isDefaultCollation(r.query, i) {
		r.replace(skipQualifierBack(r.query, i)-1, i, " ")
	}
}

func isDefaultCollation(query sqltext.Lexemes, i int) bool {
	return query.At(i).Name() == "default" && query.At(skipQualifierBack(query, i)-1).Is("collate")
}

// skipQualifierBack returns where a name begins if pg_catalog before it counts as its part.
func skipQualifierBack(query sqltext.Lexemes, i int) int {
	if isQualifier(query, i-2, "pg_catalog") {
		return i - 2
	}
	return i
}

// skipQualifier returns where the name that begins at i has its last part, if its first is pg_catalog.
func skipQualifier(query sqltext.Lexemes, i int) int {
	if isQualifier(query, i, "pg_catalog") {
		return i + 2
	}
	return i
}
