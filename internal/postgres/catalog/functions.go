package catalog

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// This file has the functions that tell about the session and the catalog.

var functions = sync.OnceValue(func() map[string][]*builtin.Function {
	return builtin.Index(slices.Concat(sessionFunctions(), objectFunctions(), viewFunctions(), privilegeFunctions(), absentFunctions()))
})

// Functions implements builtin.Extension.
func (*Reading) Functions(name string) []*builtin.Function { return functions()[name] }

// entry returns a function whose emitter gets the statement's catalog.
func entry(signature string, emit func(*Reading, *builtin.Call) (string, error)) builtin.Entry {
	return builtin.Entry{Signature: signature, Emit: func(c *builtin.Call) (string, error) {
		r, _ := c.Extension.(*Reading) // Only a Reading offers these functions.
		c.IsVolatile = true
		return emit(r, c)
	}}
}

// template returns a function that is a template of builtin.Expand.
func template(signature, sql string) builtin.Entry {
	return builtin.Entry{Signature: signature, Emit: builtin.SQL(sql)}
}

// sessionText returns a function without arguments.
func sessionText(signature string, text func(Session) string) builtin.Entry {
	return entry(signature, func(r *Reading, c *builtin.Call) (string, error) { return c.Quote(text(r.session)), nil })
}

func sessionFunctions() []builtin.Entry {
	user := func(s Session) string { return s.User }
	return []builtin.Entry{
		sessionText("current_user() name", user),
		sessionText("session_user() name", user),
		sessionText("current_database() name", func(s Session) string { return s.Database }),
		sessionText("current_schema() name", func(s Session) string { return s.Settings.Schema() }),
		sessionText("pg_client_encoding() name", func(s Session) string { return s.Settings.Encoding().Name }),
		sessionText("getdatabaseencoding() name", func(Session) string { return "UTF8" }),
		sessionText("version() text", func(s Session) string { return "PostgreSQL " + s.Settings.All()["server_version"] + " on korvet" }),
		entry("current_schemas(bool) name[]", func(r *Reading, c *builtin.Call) (string, error) {
			const path = "CASE WHEN $1 THEN ['pg_catalog', $2] WHEN NOT $1 THEN [$2] END"
			return builtin.Expand(path, c.Args[0].SQL, c.Quote(r.session.Settings.Schema())), nil
		}),
		entry("pg_backend_pid() int4", func(r *Reading, _ *builtin.Call) (string, error) {
			return fmt.Sprintf("CAST(%d AS INTEGER)", r.session.ProcessID), nil
		}),

		entry("current_setting(text) text", currentSetting),
		entry("current_setting(text, bool) text", currentSetting),
		entry("set_config(text, text, bool) text", setConfig),

		template("pg_is_in_recovery() bool", "false"),
		template("pg_my_temp_schema() oid", "CAST(0 AS UINTEGER)"),
		template("pg_advisory_unlock_all() void", "''"), // A session cannot take a lock.
		template("pg_sleep(float8) void", "CASE WHEN sleep_ms(CAST(1000 * $1 AS BIGINT)) IS NULL THEN '' END"),
	}
}

func currentSetting(r *Reading, c *builtin.Call) (string, error) {
	mayLack := "false"
	if len(c.Args) > 1 {
		mayLack = c.Args[1].SQL
	}

	value := r.mapSQL(r.session.Settings.All(), "VARCHAR, VARCHAR") + "[lower($1)]"
	const message = `'unrecognized configuration parameter "' || $1 || '"'`
	return builtin.Expand(builtin.CheckWith(value+" IS NULL AND NOT $2", sqlstate.UndefinedObject, message, value), c.Args[0].SQL, mayLack), nil
}

// setConfig accepts only a setting's present value, since a query cannot change its session. asyncpg turns off jit so.
func setConfig(_ *Reading, c *builtin.Call) (string, error) {
	checked := builtin.Check("$1 <> $2", sqlstate.FeatureNotSupported, "set_config cannot change a setting: use SET", "$1")
	return builtin.Expand(checked, c.Apply("current_setting", c.Args[0]).SQL, c.Args[1].SQL), nil
}

func objectFunctions() []builtin.Entry {
	entries := []builtin.Entry{
		entry("nullable format_type(oid, int4) text", formatType),
		entry("pg_table_is_visible(oid) bool", isTableVisible),
		entry("pg_get_userbyid(oid) name", func(r *Reading, c *builtin.Call) (string, error) {
			const name = "CASE WHEN $1 = %d THEN $2 ELSE 'unknown (OID=' || $1 || ')' END"
			return builtin.Expand(fmt.Sprintf(name, callerOID), c.Args[0].SQL, c.Quote(r.session.User)), nil
		}),
		{Signature: "nullable pg_typeof(any) regtype", Emit: typeOfArgument},

		{Signature: "pg_size_pretty(int8) text", Emit: prettySize},
		{Signature: "pg_size_pretty(numeric) text", Emit: prettySize},

		template("pg_encoding_to_char(int4) name", "CASE WHEN $1 = 6 THEN 'UTF8' WHEN $1 <> 6 THEN '' END"),
		template("pg_char_to_encoding(name) int4", "CASE WHEN upper($1) IN ('UTF8', 'UTF-8') THEN 6 WHEN $1 IS NOT NULL THEN -1 END"),
		template("pg_tablespace_location(oid) text", "CASE WHEN $1 IS NOT NULL THEN '' END"),
		template("pg_is_other_temp_schema(oid) bool", "$1 <> $1"),
		template("pg_relation_is_publishable(regclass) bool", "$1 <> $1"),
		template("pg_relation_is_updatable(regclass, bool) int4", "0"),
		template("pg_column_is_updatable(regclass, int2, bool) bool", "false"),
		{Signature: "set pg_partition_ancestors(regclass) (relid regclass)", Emit: noRows},
		{Signature: "set pg_partition_tree(regclass) (relid regclass, parentrelid regclass, isleaf bool, level int4)", Emit: noRows},
		template("set pg_options_to_table(text[]) (option_name text, option_value text)", `list_transform($1, lambda setting:
			{'f1': split_part(setting, '=', 1), 'f2': CASE WHEN contains(setting, '=') THEN setting[strpos(setting, '=') + 1:] END})`),
		template("set information_schema._pg_expandarray(anyarray) (x anyelement, n int4)",
			"list_transform($1, lambda item, place: {'f1': item, 'f2': CAST(place AS INTEGER)})"),
	}

	for kind := range strings.FieldsSeq("class type proc namespace role") {
		entries = append(entries, entry(fmt.Sprintf("to_reg%s(text) reg%[1]s", kind), toReference))
	}
	for kind := range strings.FieldsSeq("type function collation opclass opfamily conversion statistics_obj") {
		entries = append(entries, template("pg_"+kind+"_is_visible(oid) bool", "$1 = $1"))
	}
	return entries
}

func noRows(c *builtin.Call) (string, error) { return "CAST([] AS " + c.Result.DuckDB() + "[])", nil }

// isTableVisible relies on the OIDs of copied tables being odd.
func isTableVisible(r *Reading, c *builtin.Call) (string, error) {
	parity := 0
	if r.session.Settings.Schema() == copiedSchema.name {
		parity = 1
	}
	return c.Expand(fmt.Sprintf("$1 < %d OR $1 %% 2 = %d", firstOID, parity)), nil
}

// typeOfArgument still computes its argument, which may be an aggregate or a set.
func typeOfArgument(c *builtin.Call) (string, error) {
	return c.Expand(fmt.Sprintf("CAST(CASE WHEN $1 IS NULL THEN %d ELSE %[1]d END AS UINTEGER)", c.Given[0].Type.OID)), nil
}

// prettySize takes the first unit of which there are fewer than 10,240, and rounds halves away from zero.
func prettySize(c *builtin.Call) (string, error) {
	cases := "CASE WHEN $1 BETWEEN -10239 AND 10239 THEN $1 || ' bytes'"
	for i, unit := range []string{"kB", "MB", "GB", "TB", "PB"} {
		halves := fmt.Sprintf("($1 // %d)", 1<<(10*i+9))
		cases += fmt.Sprintf(" WHEN abs(%s) < 20479 OR %t THEN (%[1]s + sign($1)) // 2 || ' %[3]s'", halves, unit == "PB", unit)
	}
	return builtin.Expand(cases+" END", c.As(c.Args[0], types.Int8).SQL), nil
}

// absentFunctions describe what korvet lacks or does not know, such as constraints, triggers and sizes. All give NULL.
func absentFunctions() (entries []builtin.Entry) {
	const signatures = `shobj_description(oid, name) text
		pg_get_expr(pg_node_tree, oid) text
		pg_get_expr(pg_node_tree, oid, bool) text
		pg_get_constraintdef(oid) text
		pg_get_constraintdef(oid, bool) text
		pg_get_ruledef(oid) text
		pg_get_ruledef(oid, bool) text
		pg_get_triggerdef(oid) text
		pg_get_triggerdef(oid, bool) text
		pg_get_partkeydef(oid) text
		pg_get_partition_constraintdef(oid) text
		pg_get_functiondef(oid) text
		pg_get_function_sqlbody(oid) text
		pg_get_function_result(oid) text
		pg_get_function_arguments(oid) text
		pg_get_function_identity_arguments(oid) text
		pg_get_serial_sequence(text, text) text
		pg_get_statisticsobjdef(oid) text
		pg_get_statisticsobjdef_columns(oid) text
		pg_indexam_has_property(oid, text) bool
		pg_index_column_has_property(regclass, int4, text) bool
		pg_table_size(regclass) int8
		pg_indexes_size(regclass) int8
		pg_relation_size(regclass) int8
		pg_relation_size(regclass, text) int8
		pg_total_relation_size(regclass) int8
		pg_database_size(name) int8
		pg_database_size(oid) int8
		pg_tablespace_size(oid) int8
		pg_stat_get_numscans(oid) int8`

	null := func(c *builtin.Call) (string, error) { return builtin.Null(c.Result).SQL, nil }
	for signature := range strings.Lines(signatures) {
		entries = append(entries, builtin.Entry{Signature: strings.TrimSpace(signature), Emit: null})
	}
	return entries
}
