-- These macros hide DuckDB's own. No argument is used in a subquery, whose columns could capture its names.
CREATE TEMP MACRO korvet_variable(n) AS getvariable(n)::text;
CREATE TEMP MACRO korvet_list(n) AS coalesce(korvet_variable(n), '[]');
CREATE TEMP MACRO korvet_map(n) AS from_json(coalesce(korvet_variable(n), '{}'), '"MAP(VARCHAR, VARCHAR)"');

-- The session
CREATE TEMP MACRO current_database() AS korvet_variable('database');
CREATE TEMP MACRO current_catalog() AS korvet_variable('database');
CREATE TEMP MACRO current_schema() AS korvet_variable('schema');
CREATE TEMP MACRO current_schemas(implicit) AS
  if(implicit, ['pg_catalog', korvet_variable('schema')], [korvet_variable('schema')]);
CREATE TEMP MACRO current_user() AS korvet_variable('user');
CREATE TEMP MACRO current_role() AS korvet_variable('user');
CREATE TEMP MACRO session_user() AS korvet_variable('user');
CREATE TEMP MACRO "user"() AS korvet_variable('user');
CREATE TEMP MACRO pg_backend_pid() AS korvet_variable('process')::int4;
CREATE TEMP MACRO pg_is_in_recovery() AS false;
CREATE TEMP MACRO korvet_version() AS 'PostgreSQL ' || korvet_map('settings')['server_version'] || ' on korvet';
CREATE TEMP MACRO korvet_current_setting
  (n) AS coalesce(korvet_map('settings')[lower(n)], error('unrecognized configuration parameter "' || n || '"')),
  (n, missing_ok) AS coalesce(korvet_map('settings')[lower(n)],
    if(missing_ok, NULL, error('unrecognized configuration parameter "' || n || '"')));
-- A query cannot change the session. asyncpg only turns off what is off already.
CREATE TEMP MACRO set_config(n, value, is_local) AS
  if(korvet_current_setting(n) = value, value, error('set_config cannot change a setting: use SET'));

-- Names and OIDs. The maps have each spelling of a name, and the OID in digits.
CREATE TEMP MACRO korvet_find(kind, x) AS korvet_map(kind || ' oids')[replace(lower(x::text), '"', '')]::oid;
CREATE TEMP MACRO korvet_oid(kind, x) AS
  coalesce(korvet_find(kind, x), try_cast(x::text AS oid), error(kind || ' "' || x::text || '" does not exist'));
CREATE TEMP MACRO korvet_name(kind, x) AS
  coalesce(korvet_map(kind || ' names')[korvet_oid(kind, x)::text], x::text);
CREATE TEMP MACRO korvet_other(kind, x text) AS korvet_oid(kind, x), (kind, x int8) AS korvet_name(kind, x);
CREATE TEMP MACRO korvet_procedure(x) AS replace(x::text, 'pg_catalog.', '');
CREATE TEMP MACRO to_regclass(x) AS korvet_find('relation', x);
CREATE TEMP MACRO to_regtype(x) AS korvet_find('type', x);
CREATE TEMP MACRO format_type(o, modifier) AS regexp_replace(korvet_map('type names')[o::text], '^numeric',
  if(modifier::int4 >= 4, format('numeric({},{})', (modifier::int4 - 4) >> 16, (modifier::int4 - 4) & 65535), 'numeric'));
CREATE TEMP MACRO pg_encoding_to_char(n) AS if(n = 6, 'UTF8', '');

-- The caller is the only role, and may read all that it sees. The OIDs of copied tables are odd.
CREATE TEMP MACRO pg_get_userbyid(o) AS korvet_variable('user');
CREATE TEMP MACRO pg_table_is_visible(o) AS (o::oid & 1 = 1) = (korvet_variable('schema') = 'copied');
CREATE TEMP MACRO pg_type_is_visible(o) AS true;
CREATE TEMP MACRO pg_function_is_visible(o) AS true;
CREATE TEMP MACRO pg_collation_is_visible(o) AS true;
CREATE TEMP MACRO korvet_may(role, kind, x, wanted, granted) AS if(role::text IN (korvet_variable('user'), '10'),
  korvet_oid(kind, x) > 0 AND contains(lower(wanted), granted), error('only your own privileges are known'));
CREATE TEMP MACRO has_table_privilege
  (t, wanted) AS korvet_may(10, 'relation', t, wanted, 'select'),
  (role, t, wanted) AS korvet_may(role, 'relation', t, wanted, 'select');
CREATE TEMP MACRO has_schema_privilege
  (s, wanted) AS korvet_may(10, 'schema', s, wanted, 'usage'),
  (role, s, wanted) AS korvet_may(role, 'schema', s, wanted, 'usage');

-- The properties of things that korvet lacks, or does not know
CREATE TEMP MACRO obj_description(o, catalog := NULL) AS NULL::text;
CREATE TEMP MACRO col_description(o, n) AS NULL::text;
CREATE TEMP MACRO pg_get_expr(tree, o, pretty := false) AS NULL::text;
CREATE TEMP MACRO pg_get_constraintdef(o, pretty := false) AS NULL::text;
CREATE TEMP MACRO pg_get_indexdef(o, n := 0, pretty := false) AS NULL::text;
CREATE TEMP MACRO pg_get_viewdef(o, pretty := false) AS NULL::text;
CREATE TEMP MACRO pg_get_function_result(o) AS NULL::text;
CREATE TEMP MACRO pg_get_function_arguments(o) AS NULL::text;
CREATE TEMP MACRO pg_get_serial_sequence(t, c) AS NULL::text;
CREATE TEMP MACRO pg_get_statisticsobjdef_columns(o) AS NULL::text;
CREATE TEMP MACRO pg_relation_is_publishable(o) AS false;
CREATE TEMP MACRO pg_partition_ancestors(o) AS NULL::oid;
CREATE TEMP MACRO pg_table_size(o) AS NULL::int8;
CREATE MACRO "information schema"._pg_expandarray(list) AS unnest(list_transform(list, lambda x, n: {x: x, n: n}));
CREATE TEMP TYPE name AS text;

-- General functions that clients use in their queries of the catalog
CREATE TEMP MACRO array_lower(list, dimension) AS if(dimension = 1 AND len(list) > 0, 1, NULL);
CREATE TEMP MACRO array_upper(list, dimension) AS if(dimension = 1 AND len(list) > 0, len(list)::int4, NULL);
CREATE TEMP MACRO quote_ident(x) AS if(
  regexp_full_match(x, '[a-z_][a-z0-9_]*')
    AND x NOT IN (SELECT keyword_name FROM duckdb_keywords() WHERE keyword_category <> 'unreserved'),
  x, '"' || replace(x, '"', '""') || '"');
CREATE TEMP MACRO parse_ident(x) AS list_transform(regexp_extract_all(x, '("[^"]*")+|[^."\s]+'),
  lambda part: if(part[1] = '"', replace(part[2:-2], '""', '"'), lower(part)));
