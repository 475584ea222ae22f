-- Text and bytes.

-- LIKE and ILIKE. A constant pattern without a backslash keeps DuckDB's operator, which can be pushed down.
CREATE TEMP MACRO "~~"(text, pattern) AS
    CASE WHEN contains(pattern, '\') THEN like_escape(text, pattern, '\') ELSE system.main."~~"(text, pattern) END;
CREATE TEMP MACRO "~~*"(text, pattern) AS
    CASE WHEN contains(pattern, '\') THEN ilike_escape(text, pattern, '\') ELSE system.main."~~*"(text, pattern) END;
CREATE TEMP MACRO "!~~"(text, pattern) AS NOT (text ~~ pattern);
CREATE TEMP MACRO "!~~*"(text, pattern) AS NOT (text ~~* pattern);

-- In PostgreSQL a dot also matches a line break, and \y, \m and \M are the edges of words.
CREATE TEMP MACRO dialect_regexp(pattern) AS '(?s)' || regexp_replace(pattern, '((?:^|[^\\])(?:\\\\)*)\\[ymM]', '\1\\b', 'g');

-- The parser turns ~ and !~ into full matches, so queries get other operators in their place.
CREATE TEMP MACRO "~@"(text, pattern) AS regexp_matches(text, dialect_regexp(pattern)), (bits) AS ~bits;
CREATE TEMP MACRO "!~@"(text, pattern) AS NOT regexp_matches(text, dialect_regexp(pattern));
CREATE TEMP MACRO "~*"(text, pattern) AS regexp_matches(text, dialect_regexp(pattern), 'i');
CREATE TEMP MACRO "!~*"(text, pattern) AS NOT regexp_matches(text, dialect_regexp(pattern), 'i');

-- DuckDB takes the pattern of SIMILAR TO for a regular expression.
CREATE TEMP MACRO dialect_similar(pattern) AS '(?s)' || list_reduce(
    list_transform(regexp_extract_all(pattern, '(?s)\\.|\[(?:\[:\w+:\]|[^\]])*\]|.'), lambda piece:
        CASE WHEN piece = '%' THEN '.*' WHEN piece = '_' THEN '.' WHEN piece IN ('.', '^', '$') THEN '\' || piece ELSE piece END),
    lambda joined, piece: joined || piece, '');

CREATE TEMP MACRO dialect_group_count(pattern) AS
    len(regexp_extract_all(regexp_replace(pattern, '\\.|\[[^\]]*\]|\(\?', '', 'g'), '\('));
CREATE TEMP MACRO dialect_group(text, pattern, number) AS regexp_extract_all(text, dialect_regexp(pattern), number::INTEGER)[1];

CREATE TEMP MACRO postgres_regexp_match(text, pattern) AS CASE WHEN text ~@ pattern THEN list_transform(
    generate_series(least(dialect_group_count(pattern), 1), dialect_group_count(pattern)),
    lambda dialect_number: dialect_group(text, pattern, dialect_number)) END;
CREATE TEMP MACRO postgres_regexp_matches(text, pattern) AS
    list_filter([postgres_regexp_match(text, pattern)], lambda groups: groups IS NOT NULL);

CREATE TEMP MACRO dialect_flagged(pattern, flags) AS CASE
    WHEN regexp_matches(flags, '[^gicnm]') THEN error('only the flags g, i, c, n and m are supported')
    WHEN regexp_matches(flags, '[nm]') THEN '(?m)' || dialect_regexp(pattern)[5:]
    ELSE dialect_regexp(pattern) END;
CREATE TEMP MACRO postgres_regexp_replace(text, pattern, replacement, flags := '') AS regexp_replace(
    text, dialect_flagged(pattern, flags), replace(replacement, '\&', '\0'), regexp_replace(dialect_constant(flags), '[^gi]', '', 'g'));
CREATE TEMP MACRO postgres_regexp_split_to_table(text, pattern) AS regexp_split_to_array(text, dialect_regexp(pattern));

-- DuckDB counts a negative start from the end, and a negative length backwards.
CREATE TEMP MACRO postgres_substr
    (text, start) AS substr(text, CASE WHEN start::BIGINT < 1 THEN 1 ELSE start::BIGINT END),
    (text, start, length) AS CASE
        WHEN length::BIGINT < 0 THEN error('negative substring length not allowed')
        WHEN start::BIGINT < 1 THEN left(substr(text, 1, length::BIGINT), greatest(start::BIGINT + length::BIGINT - 1, 0))
        ELSE substr(text, start::BIGINT, length::BIGINT) END;
CREATE TEMP MACRO postgres_substring
    (text, start) AS CASE
        WHEN typeof(start) = 'VARCHAR' THEN dialect_group(text, start::VARCHAR, least(dialect_group_count(start::VARCHAR), 1))
        ELSE postgres_substr(text, start) END,
    (text, start, length) AS postgres_substr(text, start, length);

CREATE TEMP MACRO postgres_length(x) AS
    (CASE WHEN typeof(x) = 'BLOB' THEN octet_length(x::BLOB) ELSE length(x::VARCHAR) END)::INTEGER;
CREATE TEMP MACRO postgres_octet_length(x) AS
    (CASE WHEN typeof(x) = 'BLOB' THEN octet_length(x::BLOB) ELSE strlen(x::VARCHAR) END)::INTEGER;
CREATE TEMP MACRO postgres_char_length(text) AS length(text)::INTEGER;
CREATE TEMP MACRO postgres_strpos(text, part) AS strpos(text, part)::INTEGER;

CREATE TEMP MACRO postgres_lpad(text, length) AS lpad(text, length::INTEGER, ' '), (text, length, fill) AS lpad(text, length::INTEGER, fill);
CREATE TEMP MACRO postgres_rpad(text, length) AS rpad(text, length::INTEGER, ' '), (text, length, fill) AS rpad(text, length::INTEGER, fill);
CREATE TEMP MACRO postgres_btrim(text) AS trim(text, ' '), (text, characters) AS trim(text, characters);
CREATE TEMP MACRO postgres_sha256(bytes) AS unhex(sha256(bytes));
CREATE TEMP MACRO postgres_to_hex(number) AS lower(to_hex(number));

CREATE TEMP MACRO postgres_initcap(text) AS list_reduce(
    list_transform(regexp_extract_all(text, '[\pL\pN]+|[^\pL\pN]+'), lambda word: upper(word[1]) || lower(word[2:])),
    lambda joined, word: joined || word, '');

-- DuckDB's format has other placeholders, and would return these as they are.
CREATE TEMP MACRO dialect_argument(x) AS coalesce(dialect_text_once(x), '');
CREATE TEMP MACRO postgres_format(template, a := '', b := '', c := '', d := '', e := '') AS
    printf(template, dialect_argument(a), dialect_argument(b), dialect_argument(c), dialect_argument(d), dialect_argument(e));

CREATE TEMP MACRO dialect_if_utf8(encoding, x) AS
    CASE WHEN upper(encoding) IN ('UTF8', 'UTF-8') THEN x ELSE error('only the encoding UTF8 is supported') END;
CREATE TEMP MACRO postgres_convert_from(bytes, encoding) AS dialect_if_utf8(encoding, decode(bytes));
CREATE TEMP MACRO postgres_convert_to(text, encoding) AS dialect_if_utf8(encoding, encode(text));

-- The forms with one argument are DuckDB's, which the broker's warnings recommend.
CREATE TEMP MACRO postgres_encode(text) AS encode(text), (bytes, form) AS CASE lower(form)
    WHEN 'hex' THEN lower(hex(bytes::BLOB))
    WHEN 'base64' THEN regexp_replace(base64(bytes::BLOB), '.{76}', '\0' || chr(10), 'g')
    WHEN 'escape' THEN list_reduce(
        list_transform(regexp_extract_all(hex(bytes::BLOB), '..').apply(lambda digits: ('0x' || digits)::INTEGER), lambda byte:
            CASE WHEN byte = 92 THEN '\\' WHEN byte BETWEEN 1 AND 127 THEN chr(byte) ELSE printf('\%03o', byte) END),
        lambda joined, piece: joined || piece, '')
    ELSE error('unrecognized encoding: ' || form) END;
CREATE TEMP MACRO postgres_decode(bytes) AS decode(bytes), (text, form) AS CASE lower(form)
    WHEN 'hex' THEN unhex(text)
    WHEN 'base64' THEN from_base64(replace(text, chr(10), ''))
    ELSE error('only the encodings hex and base64 can be decoded') END;
