SET integer_division = true;
SET default_null_order = 'postgres';

-- DuckDB binds a macro when it is created, and refuses a parameter where a function needs a constant. So these two
-- get their real bodies in last.sql, once all macros that use them exist.
CREATE TEMP MACRO dialect_constant(text) AS 'VARCHAR';
CREATE TEMP MACRO dialect_cast(x, type_name) AS x;
