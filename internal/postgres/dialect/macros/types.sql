-- Casts.
--
-- No macro has typed overloads, because DuckDB cannot choose among them for an aggregate or a correlated column. They
-- test typeof instead. That is a constant, so the optimizer removes the other branches.
--
-- DuckDB binds an argument once for each use in a macro, so the time to plan nested macros multiplies. Passing the
-- argument through a lambda avoids that, but costs a little for each row. The macros that end in _once do so.

-- Casts only if the name of the present type matches a pattern.
CREATE TEMP MACRO dialect_retype(x, pattern, type_name) AS
    dialect_cast(x, regexp_replace(typeof(x), '^(' || pattern || ')$', type_name));

-- No DECIMAL can hold every scale, so a value without a known scale becomes a DOUBLE.
CREATE TEMP MACRO dialect_numeric(x) AS dialect_cast(x,
    regexp_replace(regexp_replace(typeof(x), '^(FLOAT|VARCHAR|JSON)$', 'DOUBLE'), '^(BIGINT|INTEGER|SMALLINT)$', 'DECIMAL(19,0)'));

-- PostgreSQL rounds a double as its first 15 digits read. The double nearest to 1.005 is a little less than that, so
-- it needs a push to be rounded up.
CREATE TEMP MACRO dialect_push(x, scale) AS list_transform([x], lambda pushed: CASE
    WHEN typeof(pushed) = 'DOUBLE' AND abs(pushed::DOUBLE) < pow(10, 13 - scale)
    THEN cast_to_type(pushed::DOUBLE * 1.0000000000000004e0, pushed)
    ELSE pushed END)[1];

CREATE TEMP MACRO dialect_decimal(x, digits, scale) AS
    dialect_cast(dialect_push(x, scale), 'DECIMAL(' || digits || ',' || scale || ')');

CREATE TEMP MACRO dialect_float_text(x) AS
    replace(replace(regexp_replace(x::VARCHAR, '\.0$', ''), 'inf', 'Infinity'), 'nan', 'NaN');

CREATE TEMP MACRO dialect_quote_element(text) AS CASE
    WHEN regexp_matches(text, '(?i)^(null)?$|[\s{},"\\]') THEN '"' || regexp_replace(text, '["\\]', '\\\0', 'g') || '"'
    ELSE coalesce(text, 'NULL') END;

-- The port presents structs and maps as json.
CREATE TEMP MACRO dialect_text(x) AS CASE
    WHEN typeof(x) = 'BLOB' THEN '\x' || lower(hex(x::BLOB))
    WHEN regexp_matches(typeof(x), '^(STRUCT|MAP)') THEN x::JSON::VARCHAR
    WHEN suffix(typeof(x), ']') THEN '{' || list_reduce(
        list_transform(x::VARCHAR[], lambda element: dialect_quote_element(element)),
        lambda joined, element: joined || ',' || element, '')[2:] || '}'
    WHEN typeof(x) IN ('DOUBLE', 'FLOAT') THEN dialect_float_text(x)
    WHEN typeof(x) = 'INTERVAL' THEN replace(x::VARCHAR, 'month', 'mon')
    ELSE x::VARCHAR END;

CREATE TEMP MACRO dialect_text_once(x) AS list_transform([x], lambda once: dialect_text(once))[1];
CREATE TEMP MACRO dialect_varchar(x, length) AS left(dialect_text_once(x), length);

-- An operand of || or concat, which may also be an array or bytes. DuckDB would join JSON values as text, where
-- PostgreSQL merges them.
CREATE TEMP MACRO dialect_joinable(x) AS CASE
    WHEN typeof(x) = 'JSON' THEN error('JSON values cannot be joined or merged: cast them to text')
    WHEN typeof(x) IN ('DOUBLE', 'FLOAT') THEN cast_to_type(dialect_float_text(x), dialect_retype(x, 'DOUBLE|FLOAT', 'VARCHAR'))
    ELSE dialect_retype(x, 'DOUBLE|FLOAT', 'VARCHAR') END;
CREATE TEMP MACRO dialect_joinable_once(x) AS list_transform([x], lambda once: dialect_joinable(once))[1];

CREATE TEMP MACRO dialect_time(x) AS dialect_retype(x, 'TIMESTAMP WITH TIME ZONE', 'TIMESTAMP')::TIME;

-- Reads the hexadecimal form of a bytea.
CREATE TEMP MACRO dialect_bytea(text) AS unhex(text[3:]);

-- Turns the text of an array, such as {1,2}, into that of a list.
CREATE TEMP MACRO dialect_list_text(x) AS regexp_replace(x::VARCHAR, '(?s)^\s*\{(.*)\}\s*$', '[\1]');
