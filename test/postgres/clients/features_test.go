package clients

import (
	"testing"
)

// These tests use the parts of the catalog that some tools need. The tools themselves do not run.

// Npgsql tells arrays from other types by the names of their receive functions.
func TestWhatNpgsqlAndPowerBINeed(t *testing.T) {
	pool := connect(t, start(t).url())

	expect(t, lines(t, pool, `SELECT t.typname, CASE WHEN p.proname = 'array_recv' THEN 'a' ELSE t.typtype END, t.typelem
		FROM pg_type t JOIN pg_proc p ON p.oid = t.typreceive LEFT JOIN pg_range ON rngtypid = t.oid
		WHERE t.typname IN ('jsonb', '_int8', 'void') ORDER BY 1`), "_int8|a|20", "jsonb|b|0", "void|p|0")
	expect(t, lines(t, pool, "SELECT attname FROM pg_type JOIN pg_attribute ON attrelid = typrelid"))
	expect(t, lines(t, pool, "SELECT enumlabel FROM pg_enum ORDER BY enumsortorder"))
	_, err := pool.Exec(t.Context(), "SET SESSION AUTHORIZATION DEFAULT; RESET ALL; CLOSE ALL; UNLISTEN *; "+
		"SELECT pg_advisory_unlock_all(); DISCARD SEQUENCES; DISCARD TEMP")
	check(t, err)

	expect(t, lines(t, pool, "SELECT character_set_name FROM INFORMATION_SCHEMA.CHARACTER_SETS"), "UTF8")
	expect(t, lines(t, pool, `SELECT k.column_name FROM INFORMATION_SCHEMA.REFERENTIAL_CONSTRAINTS r
		JOIN INFORMATION_SCHEMA.KEY_COLUMN_USAGE k ON k.constraint_name = r.unique_constraint_name`))
}

func TestWhatMetabaseNeeds(t *testing.T) {
	pool := connect(t, start(t).url())

	expect(t, lines(t, pool, `SELECT relname, n_live_tup, has_any_column_privilege(current_user, format('%I.%I', schemaname, relname), 'select'),
			has_table_privilege(current_user, relid, 'insert'), has_schema_privilege(current_user, schemaname, 'usage')
		FROM pg_stat_user_tables WHERE schemaname = $1 ORDER BY 1`, "public"), "trips||t|f|t", "zones||t|f|t")
	expect(t, lines(t, pool, `SELECT udt_name, is_identity, is_generated, col_description(table_name::regclass::oid, ordinal_position)
		FROM information_schema.columns WHERE table_schema IN ($1) AND table_name IN ($2) AND column_name = 'driver'`, "public", "trips"),
		"jsonb|NO|NEVER|")
	expect(t, lines(t, pool, "SELECT (information_schema._pg_expandarray(indkey)).n FROM pg_index WHERE pg_get_expr(indpred, indrelid) IS NULL"))
}

// DBeaver reads whole rows, and passes OIDs as bigint.
func TestWhatDBeaverNeeds(t *testing.T) {
	pool := connect(t, start(t).url())

	expect(t, lines(t, pool, "SELECT reset_val FROM pg_settings WHERE name = 'search_path'"), `"$user", public`)
	expect(t, lines(t, pool, `SELECT n.*, description FROM pg_namespace n
		LEFT JOIN pg_description ON objoid = n.oid AND classoid = 'pg_namespace'::regclass WHERE nspname = 'public'`), "2200|public|10||")
	expect(t, lines(t, pool, `SELECT relname, pg_get_partkeydef(oid), pg_get_expr(relpartbound, oid), pg_total_relation_size(oid)
		FROM pg_class WHERE relnamespace = $1::int8 ORDER BY 1`, 2200), "trips|||", "zones|||")
	expect(t, lines(t, pool, `SELECT format_type(atttypid, atttypmod), attnotnull, attacl FROM pg_attribute a JOIN pg_class c ON c.oid = attrelid
		LEFT JOIN pg_depend ON refobjid = attrelid WHERE c.oid = $1::int8 AND attname = 'fare'`, 983047990), "numeric(10,2)|f|")
}
