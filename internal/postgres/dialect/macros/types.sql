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
-- PostgreSQL merges them, and would let a null array make the result null.
CREATE TEMP MACRO dialect_joinable(x) AS CASE
    WHEN typeof(x) = 'JSON' THEN error('JSON values cannot be joined or merged: cast them to text')
    WHEN typeof(x) IN ('DOUBLE', 'FLOAT') THEN cast_to_type(dialect_float_text(x), dialect_retype(x, 'DOUBLE|FLOAT', 'VARCHAR'))
    WHEN suffix(typeof(x), ']') THEN coalesce(dialect_retype(x, 'DOUBLE|FLOAT', 'VARCHAR'),
        cast_to_type('[]', dialect_retype(x, 'DOUBLE|FLOAT', 'VARCHAR')))
    ELSE dialect_retype(x, 'DOUBLE|FLOAT', 'VARCHAR') END;
CREATE TEMP MACRO dialect_joinable_once(x) AS list_transform([x], lambda once: dialect_joinable(once))[1];

CREATE TEMP MACRO dialect_time(x) AS dialect_retype(x, 'TIMESTAMP WITH TIME ZONE', 'TIMESTAMP')::TIME;

-- Reads the hexadecimal form of a bytea.
CREATE TEMP MACRO dialect_bytea(text) AS unhex(text[3:]);

-- Turns the text of an array, such as {1,"a b"}, into that of a list, which has other rules for quotes.
CREATE TEMP MACRO dialect_element_pattern() AS '\s*("(?:[^"\\]|\\.)*"|(?:[^\s",{}\\]|\\.)(?:\s*(?:[^\s",{}\\]|\\.))*)\s*';
CREATE TEMP MACRO dialect_list_text(x) AS CASE
    WHEN x IS NULL OR NOT regexp_matches(x::VARCHAR, '^\s*\{') THEN x::VARCHAR
    WHEN regexp_full_match(x::VARCHAR, replace('(?s)\s*\{(@(,@)*|\s*)\}\s*', '@', dialect_element_pattern()))
    THEN list_transform(regexp_extract_all(x::VARCHAR, '(?s)' || dialect_element_pattern(), 1), lambda element:
        CASE WHEN upper(element) <> 'NULL' THEN regexp_replace(element, '(?s)\\(.)|"', '\1', 'g') END)::VARCHAR
    ELSE error('the text is no array of one dimension: ' || x::VARCHAR) END;

-- DuckDB needs seconds before an offset, and no space. It takes an abbreviation for a region, so that BST is Bangladesh.
CREATE TEMP MACRO dialect_zoned_text(text) AS CASE
    WHEN regexp_matches(text, '(?i)\s[a-z]{2,5}([-+][\d:]+)?\s*$') AND NOT regexp_matches(text, '(?i)\s(UTC|GMT)\s*$')
    THEN error('the end of ' || text || ' is not supported: use 24 hours, and an offset or a name such as Europe/Rome')
    ELSE regexp_replace(regexp_replace(trim(text), '(:[\d.]+)\s+([-+Z][\d:]*)$', '\1\2'), '([ T]\d+:\d\d)([-+Z ])', '\1:00\2') END;

-- Reads a constant as a value of the type of other. A timestamp without a zone ignores an offset.
CREATE TEMP MACRO dialect_read(other, text) AS cast_to_type(CASE
    WHEN suffix(typeof(other), ']') THEN dialect_list_text(text)
    WHEN typeof(other) = 'BLOB' AND prefix(text, '\x') THEN dialect_bytea(text)::VARCHAR
    WHEN typeof(other) = 'TIMESTAMP WITH TIME ZONE' THEN dialect_zoned_text(text)
    WHEN regexp_matches(typeof(other), '^(TIMESTAMP|DATE)')
    THEN regexp_replace(text, '(?i)(:[\d.]+)\s*([-+][\d:]+|Z|UTC|[a-z]{2,4}T)\s*$', '\1')
    WHEN typeof(other) = 'INTERVAL' THEN regexp_replace(text, '(?:\+|(-))\s*(\d)', '\1\2', 'g')
    ELSE text END, other);
CREATE TEMP MACRO dialect_coalesce(x, text) AS coalesce(x, dialect_read(dialect_retype(x, '"NULL"', 'VARCHAR'), text));

CREATE TEMP MACRO dialect_timestamptz(x, digits) AS
    coalesce(make_timestamptz(round(epoch_us(x::TIMESTAMPTZ)::DECIMAL(19,0), digits - 6)::BIGINT), x::TIMESTAMPTZ);
