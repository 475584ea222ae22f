-- Text and bytes.

-- LIKE and ILIKE. A constant pattern without a backslash keeps DuckDB's operator, which can be pushed down.
CREATE TEMP MACRO "~~"(text, pattern) AS
    CASE WHEN contains(pattern, '\') THEN like_escape(text, pattern, '\') ELSE system.main."~~"(text, pattern) END;
CREATE TEMP MACRO "~~*"(text, pattern) AS
    CASE WHEN contains(pattern, '\') THEN ilike_escape(text, pattern, '\') ELSE system.main."~~*"(text, pattern) END;
CREATE TEMP MACRO "!~~"(text, pattern) AS NOT (text ~~ pattern);
CREATE TEMP MACRO "!~~*"(text, pattern) AS NOT (text ~~* pattern);

-- In PostgreSQL a dot also matches a line break, \y, \m and \M are the edges of words, and classes have all letters.
-- Escaped backslashes and brackets get their codes first, so that the other steps need not count backslashes. A lambda
-- here would make DuckDB compile the pattern for each row, wherever another lambda uses it.
CREATE TEMP MACRO dialect_regexp(pattern) AS ('(?s)' || pattern)
    .replace('\\', '\x5c').replace('\[', '\x5b').replace('\]', '\x5d')
    .regexp_replace('\\[ymM]', '\\b', 'g')
    .regexp_replace('(\[\^?\]?(?:\[:\w+:\]|[^\]])*)\\w', '\1[:word:]', 'g')
    .replace('\w', '[[:word:]]')
    .regexp_replace('(\[\^?\]?(?:\[:\w+:\]|[^\]])*)\\W', '\1[:^word:]', 'g')
    .replace('\W', '[^[:word:]]')
    .replace('[:word:]', '[:alnum:]_').replace('[:alnum:]', '\pL\p{Nd}').replace('[:alpha:]', '\pL')
    .replace('[:upper:]', '\p{Lu}').replace('[:lower:]', '\p{Ll}');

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

-- The check of the flags stays outside of the pattern, since error() would make DuckDB compile that for each row.
CREATE TEMP MACRO dialect_if_flags(flags, x) AS
    CASE WHEN regexp_matches(flags, '[^gicnm]') THEN error('only the flags g, i, c, n and m are supported') ELSE x END;
CREATE TEMP MACRO dialect_flagged(pattern, flags) AS
    if(regexp_matches(flags, 'i[^c]*$'), '(?i)', '') || if(regexp_matches(flags, '[nm]'), '(?m)', '(?s)') || dialect_regexp(pattern)[5:];

-- Returns the list of the groups of each match. In FROM, a lambda cannot use a column of another table, so it is passed.
CREATE TEMP MACRO dialect_matches(text, expression, count) AS list_transform(
    list_transform([text], lambda dialect_subject: list_transform(generate_series(least(count, 1), count), lambda dialect_number:
        regexp_extract_all(dialect_subject, expression, dialect_number::INTEGER))),
    lambda groups: list_transform(generate_series(1, len(groups[1])), lambda number: list_transform(groups, lambda found: found[number])))[1];
CREATE TEMP MACRO postgres_regexp_matches(text, pattern, flags := '') AS dialect_if_flags(flags,
    dialect_matches(text, dialect_flagged(pattern, flags), dialect_group_count(pattern))[:if(contains(flags, 'g'), -1, 1)]);
CREATE TEMP MACRO postgres_regexp_match(text, pattern, flags := '') AS postgres_regexp_matches(text, pattern, flags)[1];

CREATE TEMP MACRO postgres_regexp_replace(text, pattern, replacement, flags := '') AS dialect_if_flags(flags, regexp_replace(
    text, dialect_flagged(pattern, flags), replace(replacement, '\&', '\0'), regexp_replace(dialect_constant(flags), '[^g]', '', 'g')));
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

-- The forms for a query in which a condition may guard against a negative length.
CREATE TEMP MACRO guarded_substr
    (text, start) AS postgres_substr(text, start),
    (text, start, length) AS postgres_substr(text, start, CASE WHEN length::BIGINT >= 0 THEN length END);
CREATE TEMP MACRO guarded_substring
    (text, start) AS postgres_substring(text, start),
    (text, start, length) AS guarded_substr(text, start, length);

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
