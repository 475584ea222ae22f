-- a filter
SELECT id, city FROM trips WHERE km > 3 AND city IN ('Rome', 'Oslo') AND fare BETWEEN 8 AND '21.15' OR km IS NULL ORDER BY id

-- nulls come last
SELECT km FROM trips ORDER BY km

-- nulls come first in descending order
SELECT km FROM trips ORDER BY km DESC LIMIT 3

-- nulls in the order of windows and aggregates
SELECT id, rank() OVER (ORDER BY km DESC), (SELECT array_agg(riders ORDER BY riders DESC) FROM trips) FROM trips ORDER BY id

-- text has the order of its bytes
SELECT name FROM drivers ORDER BY name

-- groups
SELECT city, count(*), sum(km), min(started), max(fare), count(DISTINCT driver_id) AS drivers FROM trips GROUP BY city HAVING sum(riders) > 1 ORDER BY 1

-- ordering by the name of a function
SELECT city, count(*) FROM trips GROUP BY 1 ORDER BY count DESC, city

-- grouping by an expression
SELECT id / 2 + 1, (id - riders)::text, upper(city) || '!', sum(km) FROM trips GROUP BY id / 2, id - riders, upper(city) ORDER BY 1, 2, 3

-- a rollup
SELECT city, paid, sum(fare) FROM trips WHERE id < 6 GROUP BY ROLLUP (city, paid) ORDER BY city, paid

-- an inner join
SELECT d.name, sum(t.fare) Total FROM trips t JOIN drivers d ON d.id = t.driver_id GROUP BY d.name ORDER BY total DESC

-- a left join
SELECT name, count(t.id), coalesce(sum(t.riders), 0) FROM drivers d LEFT JOIN trips t ON t.driver_id = d.id GROUP BY 1 ORDER BY 1

-- a full join
SELECT id, name, city FROM drivers FULL JOIN trips USING (id) ORDER BY id

-- a lateral join
SELECT name, last.id FROM drivers d, LATERAL (SELECT id FROM trips WHERE driver_id = d.id ORDER BY started DESC LIMIT 1) last ORDER BY 1

-- subqueries
SELECT name, (SELECT sum(riders) / 2 FROM trips WHERE driver_id = d.id), EXISTS (SELECT 1 FROM trips WHERE driver_id = d.id)
FROM drivers d WHERE id NOT IN (SELECT driver_id FROM trips WHERE km > 10) ORDER BY id

-- common table expressions
WITH totals AS (SELECT city, sum(km), count(*) FROM trips GROUP BY city), best (km) AS (SELECT max(sum) FROM totals)
SELECT city, sum / km, count FROM totals, best ORDER BY city

-- recursion
WITH RECURSIVE halves (n) AS (SELECT 20 UNION ALL SELECT n / 2 FROM halves WHERE n > 0) SELECT n FROM halves ORDER BY n

-- windows
SELECT id, row_number() OVER w, lag(km) OVER w, sum(riders) OVER w, sum(fare) OVER (PARTITION BY city), first_value(id) OVER w,
    avg(km) OVER (ORDER BY id ROWS BETWEEN 1 PRECEDING AND CURRENT ROW)
FROM trips WINDOW w AS (PARTITION BY city ORDER BY started) ORDER BY id

-- integers that are wider
SELECT ntile(2) OVER (ORDER BY id), position('o' IN city), day - date '2026-01-01' AS days FROM trips ORDER BY id LIMIT 1

-- the latest row of each group
SELECT DISTINCT ON (city) city, id FROM trips ORDER BY city, started DESC

-- set operations
SELECT id FROM trips EXCEPT SELECT id FROM drivers UNION ALL (SELECT driver_id FROM trips INTERSECT SELECT 9) ORDER BY 1

-- pages
SELECT id FROM trips ORDER BY id OFFSET 2 ROWS FETCH FIRST 2 ROWS ONLY

-- conditions with nulls
SELECT CASE WHEN km > 5 THEN 'long' ELSE 'short' END, coalesce(city, '?'), nullif(riders, 1), greatest(km, 3), least(riders, NULL),
    paid IS NOT TRUE, city IS DISTINCT FROM 'Rome'
FROM trips ORDER BY id

-- the names of columns
SELECT 1, 'a', true, (id), id::text, 1::bigint, date '2026-01-01', CASE WHEN paid THEN 1 ELSE riders END, ARRAY[id], trim(city), id AS "Id", ID, t.km
FROM trips t WHERE id = 1

-- rows with nulls
SELECT (1, NULL::int) = (1, NULL::int) AS same

-- an untyped null
SELECT NULL AS nothing

-- a list of values
SELECT * FROM (VALUES (1, 'a'), (2, 'b')) AS v (n, s) ORDER BY n

-- a list of values without names
VALUES (1)

-- a series
SELECT n, generate_series(1, n) FROM generate_series(1, 3, 2) n ORDER BY 1, 2

-- a long series
SELECT max(n) FROM generate_series(1, 2000000) n

-- a series without an alias
SELECT * FROM generate_series(1, 2)

-- a sample
SELECT count(*) FROM trips TABLESAMPLE BERNOULLI (100)

-- a subquery's name does not hide an outer column
SELECT (SELECT t.km::int WHERE km > 3.6), (SELECT km::int), id IN (SELECT t.km::int - 1 UNION SELECT t.km::int WHERE km > 3.6) AS found,
    (SELECT count(*) FROM trips GROUP BY city ORDER BY count DESC LIMIT 1), ARRAY(SELECT t.km::int WHERE km < 4) AS list
FROM trips t ORDER BY id

-- a lateral subquery's name does not hide an outer column
SELECT x.km, y.* FROM trips t LEFT JOIN LATERAL (SELECT t.km::int FROM drivers d WHERE d.id = 1 AND km < 4) x ON true,
    LATERAL (SELECT fare::int, 1 AS one, upper(city)) AS y
ORDER BY t.id

-- a name does not hide a column in other clauses
SELECT km::int, km + 0 AS exact, rank() OVER (ORDER BY km) FROM trips WHERE km < 4 ORDER BY -km

-- a name does not hide a grouped column
SELECT km::int, started::date, count(*) FROM trips GROUP BY km, started HAVING km < 4 ORDER BY km + 0, started

-- a name does not hide a grouped column in a formula
SELECT km::int, km * 2 AS twice, sum(km) OVER (ORDER BY km) FROM trips t GROUP BY t.km HAVING round(km * 10) < 40 AND km::text <> '2.5' ORDER BY km * -1

-- a name does not hide the argument of an aggregate
SELECT sum(sum), max(count) AS count, count(*) FROM (SELECT city, sum(km), count(*) FROM trips GROUP BY city) c
GROUP BY count HAVING sum(sum) > 0.1 AND count < 3 AND max(count) > 0 ORDER BY sum(sum)

-- an alias does not hide a grouped column
SELECT max(km) * 10 AS km FROM trips GROUP BY km HAVING km < 4 ORDER BY km

-- the row of an outer join
SELECT count(t.*), count(t), count(DISTINCT t), count(*) FILTER (WHERE t IS NULL) AS unmatched, count(*) FILTER (WHERE t IS NOT NULL) AS complete,
    count(row_to_json(t)) AS documents
FROM drivers LEFT JOIN (SELECT driver_id, note FROM trips) t ON t.driver_id = drivers.id

-- a column with the name of a joined table
SELECT count(city), count(*) FILTER (WHERE city IS NULL) FROM drivers LEFT JOIN trips city ON city.driver_id = drivers.id

-- grouping by the elements of an array
SELECT unnest(tags), count(*) FROM trips GROUP BY 1 ORDER BY 1

-- grouping by the alias of elements
SELECT name, unnest(t.tags) tag, sum(km) FROM trips t JOIN drivers d ON d.id = driver_id WHERE km > 1 GROUP BY name, tag ORDER BY 1, 2

-- grouping by the formula of elements
SELECT unnest(tags) AS tag, count(*) FROM trips GROUP BY unnest(tags) ORDER BY unnest(tags)

-- the elements of a grouped array
SELECT unnest(tags), count(*) FROM trips GROUP BY tags ORDER BY 1, 2
