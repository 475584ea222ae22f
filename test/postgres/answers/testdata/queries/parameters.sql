-- numbers
-- parameter: 2
-- parameter: 3.5
-- parameter: 21.15
SELECT id FROM trips WHERE id >= $1 AND km >= $2 AND fare <= $3 ORDER BY id

-- text with quotes
-- parameter: it's $1 -- \
SELECT $1::text, city = $1 FROM trips WHERE id = 1

-- times
-- parameter: 2026-03-29 00:00:00
-- parameter: 2026-03-31
-- parameter: 2 hours
SELECT id, started + $3::interval FROM trips WHERE started >= $1 AND day <= $2 ORDER BY id

-- a pattern
-- parameter: %\_%
-- parameter: ^R
SELECT id FROM trips WHERE city LIKE $1 OR city ~ $2 ORDER BY id

-- arrays as parameters
-- parameter: {1,3,5}
-- parameter: {Rome,"a b"}
SELECT id, city = ANY ($2::text[]) FROM trips WHERE id = ANY ($1) ORDER BY id

-- a limit
-- parameter: 2
-- parameter: 1
SELECT id FROM trips ORDER BY id LIMIT $1 OFFSET $2

-- arithmetic
-- parameter: 2
-- parameter: 1
SELECT id / $1, round(fare, $2) FROM trips ORDER BY id

-- arguments of functions for times
-- parameter: month
-- parameter: YYYY-MM
-- parameter: Asia/Tokyo
SELECT date_trunc($1, started), to_char(started, $2), started AT TIME ZONE $3 FROM trips ORDER BY id

-- a boolean, bytes and a UUID
-- parameter: t
-- parameter: \x6162
-- parameter: 00000000-0000-0000-0000-000000000000
SELECT id FROM edges WHERE flag = $1 OR bytes = $2 OR token = $3 ORDER BY id

-- operators with an array as a parameter
-- parameter: {night}
-- parameter: {airport,O'Hare}
-- parameter: {}
-- parameter: {r%,o%}
SELECT tags @> $1, tags && $2, tags = $3, city ILIKE ANY ($4) FROM trips ORDER BY id

-- a key and a timestamp with a precision
-- parameter: tip
-- parameter: 2026-03-29 00:00:00.1234+02
SELECT note::json ->> $1, $2::timestamp(3) with time zone FROM trips ORDER BY id
