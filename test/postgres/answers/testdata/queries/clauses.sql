-- ROLLUP
SELECT city, paid, sum(km), grouping(city, paid) FROM trips GROUP BY ROLLUP(city, paid) ORDER BY 1, 2, 4

-- an empty grouping set
SELECT city, count(*) FROM trips GROUP BY GROUPING SETS ((city), ()) ORDER BY 1, 2

-- CUBE over a quotient
SELECT fare/2 h, count(*) FROM trips GROUP BY CUBE(fare/2) ORDER BY 1, 2

-- HAVING without GROUP BY
SELECT 1 FROM trips HAVING TRUE

-- a constant in ROLLUP
SELECT 'x' k, count(*) FROM trips GROUP BY ROLLUP(1) ORDER BY 1

-- a set in GROUP BY
SELECT unnest(tags) t, count(*) FROM trips GROUP BY 1 ORDER BY 1

-- DISTINCT ON sorts
SELECT DISTINCT ON (driver_id) driver_id FROM trips

-- numerics that differ only in scale
SELECT count(DISTINCT x), sum(DISTINCT x) > 0, array_agg(DISTINCT x) IS NULL FROM (VALUES (1.0),(1.00),(2),(NULL)) v(x)

-- aggregates with DISTINCT sort
SELECT string_agg(DISTINCT city, ', '), array_agg(DISTINCT riders ORDER BY riders DESC), string_agg(city, id::text ORDER BY
    id) FROM trips

-- WITH TIES
SELECT count(*) FROM (SELECT id FROM trips ORDER BY riders FETCH FIRST 1 ROWS WITH TIES) t

-- a subquery in LIMIT
SELECT id FROM trips ORDER BY id LIMIT (SELECT 2)

-- a negative LIMIT
-- fails: 2201W
SELECT id FROM trips ORDER BY id LIMIT -1

-- constants in quotes in a UNION
SELECT 1 UNION ALL SELECT NULL UNION ALL SELECT '3' ORDER BY 1

-- EXCEPT over scales
SELECT fare FROM trips EXCEPT SELECT 12.3 ORDER BY 1

-- UNION over jsonb
SELECT car FROM drivers UNION SELECT car FROM drivers ORDER BY 1

-- a recursive numeric
WITH RECURSIVE r(n, m) AS (SELECT 1, 100.0 UNION ALL SELECT n+1, m*1.05 FROM r WHERE n<5) SELECT * FROM r ORDER BY n

-- WITH hides a table
WITH trips AS (SELECT 1 id) SELECT * FROM trips

-- a quotient in a correlated subquery
SELECT id, (SELECT sum(fare/3) FROM trips t WHERE t.driver_id=d.id), (SELECT max(t.km*d.rating) FROM trips t) FROM drivers d
    ORDER BY 1

-- subqueries with nulls
SELECT id, driver_id NOT IN (SELECT id FROM drivers), fare > ALL (SELECT fare/2 FROM trips), fare = ANY (SELECT 12.3) FROM
    trips ORDER BY 1

-- a row in a subquery
SELECT id, (driver_id, riders) IN (SELECT id, 1 FROM drivers) FROM trips ORDER BY 1

-- arrays of subqueries
SELECT ARRAY(SELECT id FROM trips ORDER BY id DESC), ARRAY(SELECT 1 WHERE FALSE), ARRAY(SELECT fare/2 FROM trips ORDER BY km,
    id)

-- a subquery with two rows
-- fails: 21000
SELECT (SELECT id FROM trips)

-- a lateral function in an outer join
SELECT t.id, u.* FROM trips t LEFT JOIN LATERAL unnest(t.tags) WITH ORDINALITY u ON TRUE ORDER BY 1, 3

-- unnest of two arrays
SELECT * FROM unnest(ARRAY[1,2,3], ARRAY['a']) WITH ORDINALITY t(a,b,n)

-- two sets side by side
SELECT generate_series(1,3), generate_series(1,2)

-- the missing row of an outer join
SELECT d.id, row_to_json(t), count(t) OVER () FROM drivers d LEFT JOIN (SELECT driver_id, km FROM trips WHERE id=1) t ON
    t.driver_id=d.id ORDER BY 1

-- comparing rows
SELECT (1,2) < (1,3), (1,NULL) = (1,2), (1,NULL) = (2,2), row(1,NULL) IS NULL, (1,2) IS DISTINCT FROM (1,NULL), (1,2) IN
    ((1,2),(3,4))

-- branches keep their scales
SELECT id, CASE WHEN paid THEN fare ELSE 0 END, CASE riders WHEN 1 THEN 'one' ELSE 'many' END, coalesce(fare, 0),
    nullif(riders, 1), greatest(fare, 10), least(km, 3) FROM trips ORDER BY 1

-- sums of such branches
SELECT sum(CASE WHEN paid THEN fare ELSE 0 END), sum(CASE WHEN FALSE THEN fare ELSE 0 END), avg(coalesce(fare, 1)),
    max(coalesce(fare,1000)) FROM trips

-- lists and ranges
SELECT id, riders IN (1, 2.5), city IN ('Rome', 'x'), fare NOT IN (12.3, 1, NULL), riders BETWEEN SYMMETRIC 3 AND 1, id IN
    (driver_id, 3) FROM trips ORDER BY 1

-- ANY and ALL of arrays
SELECT id, 'night' = ANY(tags), 'night' <> ALL(tags), city LIKE ANY (ARRAY['R%', 'x']), id = ANY('{1,2}'), fare =
    ANY(ARRAY[12.3, 1]) FROM trips ORDER BY 1

-- subscripts and slices
SELECT id, tags[1], tags[0], tags[-1], tags[1:1], tags[2:], (ARRAY[1,2,3])[:2] FROM trips ORDER BY 1

-- a named window
SELECT id, lag(fare) OVER w, lead(fare, 1, 0) OVER w, ntile(2) OVER w, first_value(city) OVER (w ROWS BETWEEN 1 PRECEDING AND
    CURRENT ROW) FROM trips WINDOW w AS (ORDER BY id) ORDER BY 1

-- frames with offsets
SELECT id, avg(fare) OVER (ORDER BY id ROWS 1 PRECEDING), sum(fare/3) OVER (ORDER BY id), count(*) OVER (ORDER BY started
    RANGE INTERVAL '1 day' PRECEDING), sum(riders) OVER (ORDER BY fare RANGE BETWEEN 5 PRECEDING AND 1.5 FOLLOWING) FROM
    trips ORDER BY 1

-- ordered-set aggregates
SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY km), percentile_disc(0.3) WITHIN GROUP (ORDER BY fare DESC), mode() WITHIN
    GROUP (ORDER BY city), percentile_cont(ARRAY[0.1,0.9]) WITHIN GROUP (ORDER BY fare) FROM trips

-- an ungrouped column
-- fails: 42803
SELECT id FROM trips GROUP BY city

-- an ambiguous column
-- fails: 42702
SELECT id FROM trips, drivers

-- the names of outputs
SELECT 1 AS at, id::text, 1::int, CASE WHEN TRUE THEN 1 END, (SELECT 1 x), EXISTS(SELECT 1), ARRAY[1], coalesce(1),
    '1'::numeric(5,2) FROM trips WHERE id = 1

-- a merged subquery in an outer join
WITH a AS (SELECT id, car, 10/id d FROM drivers WHERE id > 1), b AS (SELECT id, car->>'make' m, d FROM a) SELECT b.*, t.km
    FROM b LEFT JOIN trips t ON t.driver_id = b.id ORDER BY 1, 4

-- sums of numerics with their own scales
SELECT sum(x::numeric), avg(x::numeric) FROM (VALUES ('1.5'), ('-2.25'), ('300'), (NULL), ('-0.0000000000000000000001')) v(x)
