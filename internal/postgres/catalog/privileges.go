package catalog

import (
	"fmt"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// privilege is a function such as has_table_privilege. The caller is the only role, and may read all that it sees.
type privilege struct {
	function string
	object   types.Type // what the object's name is cast to, which fails if there is no such object
	columns  []string   // the types by which it names a column, each with a comma
	granted  string     // a pattern for the privileges that the caller has
}

func privilegeFunctions() (entries []builtin.Entry) {
	none := []string{""}
	for _, p := range []privilege{
		{"has_table_privilege", types.RegClass, none, "select"},
		{"has_any_column_privilege", types.RegClass, none, "select"},
		{"has_column_privilege", types.RegClass, []string{"text, ", "int2, "}, "select"},
		{"has_sequence_privilege", types.RegClass, none, "select"},
		{"has_schema_privilege", types.RegNamespace, none, "usage"},
		{"has_type_privilege", types.RegType, none, "usage"},
		{"has_function_privilege", types.Text, none, "execute"},
		{"has_database_privilege", types.Text, none, "connect"},
		{"pg_has_role", types.RegRole, none, "usage|member"},
	} {
		for _, column := range p.columns {
			for _, object := range []string{"text", "oid"} {
				rest := object + ", " + column + "text) bool"
				entries = append(entries,
					builtin.Entry{Signature: p.function + "(" + rest, Emit: func(c *builtin.Call) (string, error) { return p.has(c, c.Args), nil }},
					entry(p.function+"(name, "+rest, p.roleHas),
					entry(p.function+"(oid, "+rest, p.roleHas))
			}
		}
	}
	return entries
}

// has takes the arguments from the object on. The last lists privileges, of which one is enough.
func (p privilege) has(c *builtin.Call, args []builtin.Value) string {
	isGranted := `CASE WHEN $1 IS NOT NULL THEN regexp_matches($2, '(?i)(^|,)\s*(` + p.granted + `)\s*(,|$)') END`
	return builtin.Expand(isGranted, c.As(args[0], p.object).SQL, args[len(args)-1].SQL)
}

func (p privilege) roleHas(r *Reading, c *builtin.Call) (string, error) {
	caller := c.Quote(r.session.User)
	if c.Args[0].Type.Is(types.OID) {
		caller = fmt.Sprint(callerOID)
	}

	checked := builtin.Check("$1 <> $2", sqlstate.FeatureNotSupported, "only your own privileges are known", "$3")
	return builtin.Expand(checked, c.Args[0].SQL, caller, p.has(c, c.Args[1:])), nil
}
