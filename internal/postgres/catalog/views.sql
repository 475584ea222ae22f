-- The catalogs that have rows. Variables fills them for each query. The OID 10 is the caller's.
CREATE TEMP VIEW korvet_tables AS SELECT unnest(from_json(korvet_list('tables'),
  '[{"OID": "int8", "Schema": "text", "SchemaOID": "int8", "Name": "text"}]'), recursive := true);
CREATE TEMP VIEW korvet_columns AS SELECT unnest(from_json(korvet_list('columns'),
  '[{"Owner": "int8", "Position": "int2", "Name": "text", "Type": "int8", "Modifier": "int4"}]'), recursive := true);

CREATE TEMP VIEW pg_type AS SELECT
  oid, typname, 11::oid AS typnamespace, 10::oid AS typowner, typlen, 'b' AS typtype, typcategory, ',' AS typdelim,
  0::oid AS typrelid, typelem, typarray, if(typelem = 0, typname || 'in', 'array_in') AS typinput, false AS typnotnull,
  0::oid AS typbasetype, -1 AS typtypmod, 0::oid AS typcollation, NULL::text AS typdefault
  FROM (SELECT unnest(from_json(korvet_list('types'),
    '[{"oid": "int8", "typname": "text", "typlen": "int2", "typcategory": "text", "typelem": "int8", "typarray": "int8"}]'),
    recursive := true));

CREATE TEMP VIEW pg_namespace AS SELECT
  key::oid AS oid, value AS nspname, 10::oid AS nspowner, NULL::text[] AS nspacl
  FROM (SELECT unnest(map_entries(korvet_map('schema names')), recursive := true));

CREATE TEMP VIEW pg_class AS SELECT
  OID AS oid, Name AS relname, SchemaOID AS relnamespace, 0::oid AS reltype, 0::oid AS reloftype,
  10::oid AS relowner, 2::oid AS relam,
  0::oid AS reltablespace, 0 AS relpages, -1::float4 AS reltuples, 0::oid AS reltoastrelid, false AS relhasindex,
  'p' AS relpersistence, 'r' AS relkind, 0::int2 AS relchecks, false AS relhasrules, false AS relhastriggers,
  false AS relhassubclass, false AS relrowsecurity, false AS relforcerowsecurity, 'd' AS relreplident,
  false AS relispartition, NULL::text[] AS relacl, NULL::text[] AS reloptions, NULL::text AS relpartbound
  FROM korvet_tables;

-- A uinteger is sent with the type oid. asyncpg needs an array of those before it can read any other.
CREATE TEMP VIEW pg_attribute AS SELECT
  Owner AS attrelid, Name AS attname, Type::uinteger AS atttypid, -1 AS attstattarget, typlen AS attlen, Position AS attnum,
  Modifier AS atttypmod, if(typlen < 0, 'x', 'p') AS attstorage, '' AS attcompression, false AS attnotnull,
  false AS atthasdef, '' AS attidentity, '' AS attgenerated, false AS attisdropped, 0::oid AS attcollation
  FROM korvet_columns JOIN pg_type ON oid = Type;

CREATE TEMP VIEW pg_tables AS SELECT
  Schema AS schemaname, Name AS tablename, current_user() AS tableowner, NULL::text AS tablespace, false AS hasindexes,
  false AS hasrules, false AS hastriggers, false AS rowsecurity
  FROM korvet_tables;

CREATE TEMP VIEW pg_database AS SELECT
  5::oid AS oid, current_database() AS datname, 10::oid AS datdba, 6 AS encoding, 'c' AS datlocprovider,
  false AS datistemplate, true AS datallowconn, 'C' AS datcollate, 'C' AS datctype, NULL::text AS daticulocale,
  NULL::text[] AS datacl;

CREATE TEMP VIEW pg_roles AS SELECT
  10::oid AS oid, current_user() AS rolname, false AS rolsuper, true AS rolinherit, false AS rolcreaterole,
  false AS rolcreatedb, true AS rolcanlogin, false AS rolreplication, -1 AS rolconnlimit,
  NULL::timestamptz AS rolvaliduntil, false AS rolbypassrls;

CREATE TEMP VIEW pg_settings AS SELECT
  CASE key WHEN 'timezone' THEN 'TimeZone' WHEN 'datestyle' THEN 'DateStyle' WHEN 'intervalstyle' THEN 'IntervalStyle'
    ELSE key END AS name,
  value AS setting
  FROM (SELECT unnest(map_entries(korvet_map('settings')), recursive := true));

CREATE TEMP VIEW pg_am AS SELECT 2::oid AS oid, 'iceberg' AS amname, 't' AS amtype;
CREATE TEMP VIEW pg_get_keywords AS SELECT keyword_name AS word FROM duckdb_keywords();

CREATE VIEW "information schema".schemata AS SELECT
  current_database() AS catalog_name, nspname AS schema_name, current_user() AS schema_owner
  FROM temp.pg_namespace;

CREATE VIEW "information schema".tables AS SELECT
  current_database() AS table_catalog, Schema AS table_schema, Name AS table_name, 'BASE TABLE' AS table_type,
  'NO' AS is_insertable_into
  FROM temp.korvet_tables;

CREATE VIEW "information schema".columns AS SELECT
  current_database() AS table_catalog, Schema AS table_schema, t.Name AS table_name, c.Name AS column_name,
  Position::int4 AS ordinal_position, NULL::text AS column_default, 'YES' AS is_nullable,
  if(typelem = 0, format_type(Type, NULL), 'ARRAY') AS data_type, NULL::int4 AS character_maximum_length,
  CASE typname WHEN 'int4' THEN 32 WHEN 'int8' THEN 64 WHEN 'float4' THEN 24 WHEN 'float8' THEN 53
    WHEN 'numeric' THEN (Modifier - 4) >> 16 END AS numeric_precision,
  CASE WHEN typname IN ('int4', 'int8') THEN 0 WHEN typname = 'numeric' THEN (Modifier - 4) & 65535 END AS numeric_scale,
  CASE WHEN typname = 'date' THEN 0 WHEN typname LIKE 'time%' THEN 6 END AS datetime_precision,
  'pg_catalog' AS udt_schema, typname AS udt_name
  FROM temp.korvet_columns c JOIN temp.korvet_tables t ON t.OID = Owner JOIN temp.pg_type y ON y.oid = Type
  ORDER BY table_schema, table_name, ordinal_position;
