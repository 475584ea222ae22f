-- Arrays and JSON. DuckDB's JSON functions also take structs, maps and lists.

-- x = ANY (array) and x <> ALL (array). DuckDB would take a null for an empty array.
CREATE TEMP MACRO "=@"(x, elements) AS CASE
    WHEN len(elements) = 0 THEN false
    WHEN list_count(elements) < len(elements) THEN list_contains(elements, x) OR NULL
    ELSE list_contains(elements, x) END;
CREATE TEMP MACRO "<>@"(x, elements) AS NOT (x =@ elements);

-- The same for a constant, which may be the text of an array of x's type.
CREATE TEMP MACRO dialect_array_for(x, elements) AS cast_to_type(dialect_list_text(elements), dialect_cast(elements,
    CASE WHEN typeof(elements) IN ('VARCHAR', '"NULL"') THEN typeof(x) || '[]' ELSE typeof(elements) END));
CREATE TEMP MACRO "=@@"(x, elements) AS x =@ dialect_array_for(x, elements);
CREATE TEMP MACRO "<>@@"(x, elements) AS NOT (x =@@ elements);

-- LIKE and ILIKE with ANY, and with ALL.
CREATE TEMP MACRO dialect_texts(elements) AS dialect_list_text(elements)::VARCHAR[];
CREATE TEMP MACRO dialect_like_each(text, patterns) AS
    list_transform([{'subject': text, 'patterns': dialect_texts(patterns)}], lambda given:
        list_transform(given['patterns'], lambda pattern: given['subject'] ~~ pattern))[1];
CREATE TEMP MACRO dialect_ilike_each(text, patterns) AS dialect_like_each(lower(text),
    list_transform(dialect_texts(patterns), lambda pattern: lower(pattern)));
CREATE TEMP MACRO dialect_has(results, wanted) AS list_transform([results], lambda once: wanted =@ once)[1];
CREATE TEMP MACRO "~~@"(text, patterns) AS dialect_has(dialect_like_each(text, patterns), true);
CREATE TEMP MACRO "~~*@"(text, patterns) AS dialect_has(dialect_ilike_each(text, patterns), true);
CREATE TEMP MACRO "!~~@"(text, patterns) AS dialect_has(dialect_like_each(text, patterns), false);
CREATE TEMP MACRO "!~~*@"(text, patterns) AS dialect_has(dialect_ilike_each(text, patterns), false);
CREATE TEMP MACRO "~~&@"(text, patterns) AS NOT (text !~~@ patterns);
CREATE TEMP MACRO "~~*&@"(text, patterns) AS NOT (text !~~*@ patterns);
CREATE TEMP MACRO "!~~&@"(text, patterns) AS NOT (text ~~@ patterns);
CREATE TEMP MACRO "!~~*&@"(text, patterns) AS NOT (text ~~*@ patterns);

-- Either side of @>, <@ and && may be the text of an array.
CREATE TEMP MACRO dialect_array_type(other, x) AS
    dialect_cast(NULL, CASE WHEN typeof(x) IN ('VARCHAR', '"NULL"') THEN typeof(other) ELSE typeof(x) END);
CREATE TEMP MACRO dialect_array_like(other, x) AS CASE
    WHEN typeof(x) = 'VARCHAR' THEN cast_to_type(dialect_list_text(x), dialect_array_type(other, x))
    ELSE cast_to_type(x, dialect_array_type(other, x)) END;
CREATE TEMP MACRO "@>@"(a, b) AS list_has_all(dialect_array_like(b, a), dialect_array_like(a, b));
CREATE TEMP MACRO "<@@"(a, b) AS b @>@ a;
CREATE TEMP MACRO "&&@"(a, b) AS list_has_any(dialect_array_like(b, a), dialect_array_like(a, b));

CREATE TEMP MACRO postgres_array_length(elements, dimension) AS nullif(array_length(elements, dimension), 0)::INTEGER;
CREATE TEMP MACRO postgres_cardinality(elements) AS len(elements)::INTEGER;
CREATE TEMP MACRO postgres_array_remove(elements, x) AS list_filter(elements, lambda dialect_element: dialect_element IS DISTINCT FROM x);
CREATE TEMP MACRO postgres_string_to_array(text, separator) AS
    CASE WHEN text = '' THEN [] WHEN separator = '' THEN [text] ELSE string_split(text, coalesce(separator, '')) END;

-- DuckDB's arrows bind less tightly than PostgreSQL's and take some keys for paths. It cannot parse the other operators.
-- A pointer can hold any key, but would also take digits for an index.
CREATE TEMP MACRO dialect_step(name) AS '/' || replace(replace(name, '~', '~0'), '/', '~1');
CREATE TEMP MACRO dialect_member(member) AS CASE
    WHEN typeof(member) <> 'VARCHAR' THEN '$[' || member || ']'
    WHEN regexp_full_match(member::VARCHAR, '\d+') THEN '$."' || member || '"'
    ELSE dialect_step(member::VARCHAR) END;
CREATE TEMP MACRO "->@"(document, member) AS json_extract(document, dialect_member(member));
CREATE TEMP MACRO "->>@"(document, member) AS json_extract_string(document, dialect_member(member));
-- A plain word or an index needs no quoting, and the query's plan then shows which field it reads.
CREATE TEMP MACRO "->@@"(document, member) AS json_extract(document, member);
CREATE TEMP MACRO "->>@@"(document, member) AS json_extract_string(document, member);

-- Follows a list of keys and indexes. A pointer cannot count from the end of an array.
CREATE TEMP MACRO dialect_follow(document, path) AS CASE
    WHEN regexp_matches(path::VARCHAR, '[\[ ]-\d') THEN list_reduce(path, lambda found, step: json_extract(found,
        CASE WHEN json_type(found) = 'ARRAY' THEN '$[' || try_cast(step AS INTEGER) || ']' ELSE dialect_step(step) END)::VARCHAR,
        document::JSON::VARCHAR)::JSON
    ELSE json_extract(document, list_reduce(path, lambda joined, step: joined || dialect_step(step), '')) END;
CREATE TEMP MACRO "@->"(document, path) AS dialect_follow(document, dialect_texts(path));
CREATE TEMP MACRO "@->>"(document, path) AS json_extract_string(document @-> path, '$');
CREATE TEMP MACRO "@@@"(document, name) AS CASE json_type(document)
    WHEN 'OBJECT' THEN list_contains(json_keys(document), name)
    WHEN 'ARRAY' THEN list_contains(json_extract(document, '$[*]'), to_json(name))
    ELSE document::JSON = to_json(name) END;

CREATE TEMP MACRO postgres_json_extract_path(document, a, b := NULL, c := NULL, d := NULL) AS
    dialect_follow(document, list_filter([a, b, c, d], lambda step: step IS NOT NULL));
CREATE TEMP MACRO postgres_json_extract_path_text(document, a, b := NULL, c := NULL, d := NULL) AS
    json_extract_string(postgres_json_extract_path(document, a, b, c, d), '$');

CREATE TEMP MACRO postgres_json_typeof(document) AS MAP {
    'OBJECT': 'object', 'ARRAY': 'array', 'VARCHAR': 'string', 'BOOLEAN': 'boolean', 'NULL': 'null',
    'BIGINT': 'number', 'UBIGINT': 'number', 'DOUBLE': 'number'
}[json_type(document)];
CREATE TEMP MACRO postgres_json_array_length(document) AS json_array_length(document)::INTEGER;

-- DuckDB prints a timestamp in JSON as it does in text.
CREATE TEMP MACRO postgres_to_json(x) AS list_transform([x], lambda once: CASE
    WHEN contains(typeof(once), 'TIMESTAMP') THEN regexp_replace(regexp_replace(to_json(once)::VARCHAR,
        '([\[:,]|^)("\d{4}-\d\d-\d\d) (\d\d:\d\d:[\d.]+(?:[-+][\d:]+)?")', '\1\2T\3', 'g'),
        '((?:[\[:,]|^)"\d{4}-\d\d-\d\dT\d\d:\d\d:[\d.]+[-+]\d\d)"', '\1:00"', 'g')::JSON
    ELSE to_json(once) END)[1];

-- A row for which an outer join has found no match is null. IS NOT NULL asks whether all of its columns have a value.
CREATE TEMP MACRO dialect_column_kinds(x) AS CASE WHEN prefix(typeof(x), 'STRUCT') THEN json_type(to_json(x), '$.*') END;
CREATE TEMP MACRO dialect_row(x) AS CASE WHEN list_distinct(dialect_column_kinds(x)) = ['NULL'] THEN NULL ELSE x END;
CREATE TEMP MACRO dialect_full_row(x) AS CASE WHEN list_contains(dialect_column_kinds(x), 'NULL') THEN NULL ELSE x END;

-- These return the list of what PostgreSQL returns as rows.
CREATE TEMP MACRO postgres_json_array_elements(document) AS json_extract(document, '$[*]');
CREATE TEMP MACRO postgres_json_array_elements_text(document) AS json_extract_string(document, '$[*]');
CREATE TEMP MACRO postgres_json_object_keys(document) AS json_keys(document);

-- DuckDB's series are of bigints and need an explicit interval.
CREATE TEMP MACRO dialect_series(series, start) AS
    dialect_cast(series, CASE WHEN typeof(start) = 'INTEGER' THEN 'INTEGER[]' ELSE typeof(series) END);
CREATE TEMP MACRO postgres_generate_series
    (start, stop) AS dialect_series(generate_series(start, stop), coalesce(start, stop)),
    (start, stop, step) AS dialect_series(generate_series(dialect_moment(start), dialect_moment(stop),
        dialect_retype(step, 'VARCHAR', 'INTERVAL')), coalesce(start, stop));
