-- booleans and integers
SELECT flag, small, large FROM edges ORDER BY id

-- floats
SELECT single, wide FROM edges ORDER BY id

-- floats that are not finite
SELECT 'NaN'::float8 AS a, 'Infinity'::float8 AS b, '-Infinity'::real AS c

-- decimals
SELECT money, huge, fine FROM edges ORDER BY id

-- text, bytes and UUIDs
SELECT words, bytes, token FROM edges ORDER BY id

-- dates and timestamps
SELECT day, moment, clock FROM edges ORDER BY id

-- times that only a query can have
SELECT 'infinity'::date AS a, '-infinity'::timestamptz AS b, time '23:59:59.5' AS c, interval '-1 year 2 days 03:00:00.5' AS d,
    interval '0' AS e, interval '100 hours' AS f

-- lists
SELECT numbers, texts, moments FROM edges ORDER BY id

-- structs and maps
SELECT pair, counts, pairs FROM edges ORDER BY id

-- the columns of an auto table
SELECT id, name, hired, seen, rating, car, scores FROM drivers ORDER BY id

-- no rows
SELECT id, city, fare, tags FROM trips WHERE id < 0

-- values as text
SELECT flag::text, large::text, money::text, bytes::text, token::text, day::text, clock::text, numbers::text, texts::text, pair::text
FROM edges ORDER BY id

-- computed values as text
SELECT km::text, CAST(started AS text), (ended - started)::text, (day - date '2026-01-01')::text, interval '14 months'::text
FROM trips ORDER BY id

-- large floats as text
SELECT wide::text FROM edges WHERE id = 5

-- text as values
SELECT '12'::int, '1.50'::numeric, '0.1'::float, 'true'::boolean, '2026-01-31'::date, '\x00ff'::bytea, '{1,NULL}'::int[],
    '{"a b",c}'::text[], '{"a":1}'::json, '123e4567-e89b-12d3-a456-426614174000'::uuid

-- casts that cut text
SELECT city::varchar(3) AS three, city::char(5) AS five FROM trips WHERE id = 1

-- a fraction in the text of an integer
-- fails: 22P02
SELECT '1.5'::int

-- bytes in a comparison
SELECT id, length(bytes), encode(bytes, 'hex'), encode(bytes, 'base64') AS base64, convert_from(bytes, 'UTF8') FROM edges WHERE bytes = '\x6162'

-- bytes in a list and on the left
SELECT bytes IN ('\x6162', '\x'), '\x6162' = bytes, words = '\x6162', bytes NOT IN ('\x6162'), bytes > '\x6161' FROM edges ORDER BY id

-- computed bytes in a comparison
SELECT coalesce(bytes, bytes) = '\x6162', bytes || bytes = '\x61626162', bytes::text = '\x6162', CAST(bytes AS text) IN ('\x6162') FROM edges ORDER BY id
