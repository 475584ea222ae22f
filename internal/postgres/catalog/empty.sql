-- The catalogs of things that korvet lacks. They have no rows, and only the columns that clients ask for.
CREATE TEMP TABLE pg_attrdef (oid oid, adrelid oid, adnum int2, adbin text);
CREATE TEMP TABLE pg_auth_members (roleid oid, member oid);
CREATE TEMP TABLE pg_collation (oid oid, collname text, collnamespace oid);
CREATE TEMP TABLE pg_constraint (
  oid oid, conname text, connamespace oid, contype text, condeferrable bool, condeferred bool, convalidated bool,
  conrelid oid, contypid oid, conindid oid, confrelid oid, confupdtype text, confdeltype text, conkey int2[],
  confkey int2[], conparentid oid, connoinherit bool, conislocal bool, coninhcount int2);
CREATE TEMP TABLE pg_depend (classid oid, objid oid, objsubid int4, refclassid oid, refobjid oid, refobjsubid int4, deptype text);
CREATE TEMP TABLE pg_description (objoid oid, classoid oid, objsubid int4, description text);
CREATE TEMP TABLE pg_enum (oid oid, enumtypid oid, enumsortorder float4, enumlabel text);
CREATE TEMP TABLE pg_extension (oid oid, extname text, extnamespace oid, extversion text);
CREATE TEMP TABLE pg_index (
  indexrelid oid, indrelid oid, indnatts int2, indnkeyatts int2, indisunique bool, indnullsnotdistinct bool,
  indisprimary bool, indisclustered bool, indisvalid bool, indkey int2[], indclass oid[], indoption int2[],
  indexprs text, indpred text);
CREATE TEMP TABLE pg_indexes (schemaname text, tablename text, indexname text, tablespace text, indexdef text);
CREATE TEMP TABLE pg_inherits (inhrelid oid, inhparent oid, inhseqno int4, inhdetachpending bool);
CREATE TEMP TABLE pg_matviews (schemaname text, matviewname text, matviewowner text, definition text);
CREATE TEMP TABLE pg_range (rngtypid oid, rngsubtype oid, rngmultitypid oid);
CREATE TEMP TABLE pg_opclass (oid oid, opcname text, opcdefault bool);
CREATE TEMP TABLE pg_policy (
  oid oid, polname text, polrelid oid, polcmd text, polpermissive bool, polroles oid[], polqual text, polwithcheck text);
CREATE TEMP TABLE pg_proc (oid oid, proname text, pronamespace oid, prokind text, prorettype oid);
CREATE TEMP TABLE pg_publication (oid oid, pubname text, puballtables bool);
CREATE TEMP TABLE pg_publication_namespace (oid oid, pnpubid oid, pnnspid oid);
CREATE TEMP TABLE pg_publication_rel (oid oid, prpubid oid, prrelid oid, prqual text, prattrs int2[]);
CREATE TEMP TABLE pg_sequence (
  seqrelid oid, seqtypid oid, seqstart int8, seqincrement int8, seqmax int8, seqmin int8, seqcache int8, seqcycle bool);
CREATE TEMP TABLE pg_statistic_ext (oid oid, stxrelid oid, stxname text, stxnamespace oid, stxstattarget int4, stxkind text[]);
CREATE TEMP TABLE pg_tablespace (oid oid, spcname text);
CREATE TEMP TABLE pg_views (schemaname text, viewname text, viewowner text, definition text);

-- Rewrite replaces the qualifier information_schema with this database. Among the temporary views, a name such as
-- "columns" would hide a topic's table.
ATTACH ':memory:' AS "information schema";
CREATE TABLE "information schema".views (table_catalog text, table_schema text, table_name text, view_definition text);
CREATE TABLE "information schema".table_constraints (
  constraint_catalog text, constraint_schema text, constraint_name text, table_catalog text, table_schema text,
  table_name text, constraint_type text);
CREATE TABLE "information schema".key_column_usage (
  constraint_catalog text, constraint_schema text, constraint_name text, table_catalog text, table_schema text,
  table_name text, column_name text, ordinal_position int4);
