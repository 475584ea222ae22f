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

CREATE TEMP MACRO postgres_array_length(elements, dimension) AS nullif(array_length(elements, dimension), 0)::INTEGER;
CREATE TEMP MACRO postgres_cardinality(elements) AS len(elements)::INTEGER;
CREATE TEMP MACRO postgres_array_remove(elements, x) AS list_filter(elements, lambda dialect_element: dialect_element IS DISTINCT FROM x);
CREATE TEMP MACRO postgres_string_to_array(text, separator) AS
    CASE WHEN text = '' THEN [] WHEN separator = '' THEN [text] ELSE string_split(text, coalesce(separator, '')) END;

-- DuckDB's arrows bind less tightly than PostgreSQL's, and it cannot parse the other operators.
CREATE TEMP MACRO "->@"(document, member) AS json_extract(document, member);
CREATE TEMP MACRO "->>@"(document, member) AS json_extract_string(document, member);

CREATE TEMP MACRO dialect_pointer(path) AS list_reduce(path,
    lambda joined, step: joined || '/' || replace(replace(step, '~', '~0'), '/', '~1'), '');
CREATE TEMP MACRO "@->"(document, path) AS json_extract(document, dialect_pointer(dialect_list_text(path)::VARCHAR[]));
CREATE TEMP MACRO "@->>"(document, path) AS json_extract_string(document, dialect_pointer(dialect_list_text(path)::VARCHAR[]));
CREATE TEMP MACRO "@@@"(document, name) AS CASE json_type(document)
    WHEN 'OBJECT' THEN list_contains(json_keys(document), name)
    WHEN 'ARRAY' THEN list_contains(json_extract(document, '$[*]'), to_json(name))
    ELSE document::JSON = to_json(name) END;

CREATE TEMP MACRO postgres_json_extract_path(document, a, b := NULL, c := NULL, d := NULL) AS
    json_extract(document, dialect_pointer(list_filter([a, b, c, d], lambda step: step IS NOT NULL)));
CREATE TEMP MACRO postgres_json_extract_path_text(document, a, b := NULL, c := NULL, d := NULL) AS
    json_extract_string(postgres_json_extract_path(document, a, b, c, d), '$');

CREATE TEMP MACRO postgres_json_typeof(document) AS MAP {
    'OBJECT': 'object', 'ARRAY': 'array', 'VARCHAR': 'string', 'BOOLEAN': 'boolean', 'NULL': 'null',
    'BIGINT': 'number', 'UBIGINT': 'number', 'DOUBLE': 'number'
}[json_type(document)];
CREATE TEMP MACRO postgres_json_array_length(document) AS json_array_length(document)::INTEGER;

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
