-- an aggregate gets the elements of a function in FROM in their order
SELECT id, array_agg(n) FROM trips, generate_series(1, riders) AS n WHERE n + id > 2 GROUP BY id ORDER BY id

-- the elements of a JSON array keep their order through WITH
WITH lines AS (SELECT id, item->>'sku' AS sku FROM visits CROSS JOIN LATERAL jsonb_array_elements(items) AS item)
SELECT id, string_agg(sku, '>') FROM lines GROUP BY id ORDER BY id

-- a left join with a function keeps the rows without elements
SELECT id, tag::text, to_json(tag) FROM trips LEFT JOIN LATERAL unnest(tags) WITH ORDINALITY AS tag (word, place) ON true ORDER BY id

-- a function reads the elements of another
SELECT id, key, member.value FROM visits, jsonb_array_elements(items) AS item, jsonb_each_text(item) AS member ORDER BY id

-- a condition guards a function in FROM
SELECT id, key FROM visits, jsonb_object_keys(context->'utm') AS key WHERE jsonb_typeof(context->'utm') = 'object' ORDER BY id

-- a condition with a cast guards a function in FROM
SELECT id, n FROM trips, generate_series(1, 6 / (riders - 1)) AS n WHERE 10 / riders < 10 AND n < 3 ORDER BY id

-- a join guards a function in FROM
SELECT v.id, key FROM visits AS v JOIN drivers AS d ON d.id = v.id AND d.rating > 4, jsonb_object_keys(context->'utm') AS key

-- sorting leaves the elements of a set in their order
SELECT id, generate_series(3, 1, -1) FROM trips ORDER BY id DESC LIMIT 7

-- grouping sets over two columns with one expression
SELECT a, b, count(*) FROM (SELECT id / riders AS a, id / riders AS b FROM trips) AS t GROUP BY GROUPING SETS (a, b) ORDER BY 1, 2, 3

-- an aggregate of the outer query in a subquery
SELECT city, (SELECT count(*) FROM trips AS other WHERE other.km > min(t.km)), (SELECT GROUPING(t.city))
FROM trips AS t GROUP BY ROLLUP (city) HAVING EXISTS (SELECT FROM drivers WHERE id <= max(t.driver_id)) ORDER BY 1, 3

-- a row is compared with that of a subquery
SELECT id, (city, riders) = (SELECT city, riders FROM trips WHERE id = 2), (id, km) < (SELECT id, 3 FROM drivers WHERE id = t.id)
FROM trips AS t ORDER BY id

-- an array between two others
SELECT id FROM trips WHERE tags > '{b}' AND tags <= '{t}' ORDER BY id

-- a frame that begins beyond all rows
SELECT id, sum(id) OVER (ORDER BY id ROWS BETWEEN 9223372036854775807 FOLLOWING AND 2 FOLLOWING) FROM trips ORDER BY id

-- a frame's offset reads a query in WITH before a table of its name
WITH drivers AS (SELECT 1) SELECT id, sum(id) OVER (ORDER BY id ROWS (SELECT count(*) FROM drivers) PRECEDING) FROM trips ORDER BY id

-- a window is defined twice
-- fails: 42P20
SELECT rank() OVER w FROM trips WINDOW w AS (ORDER BY id), w AS (ORDER BY km)

-- a recursive query reads itself twice
-- fails: 42P19
WITH RECURSIVE r (n) AS (SELECT 1 UNION ALL SELECT a.n + b.n FROM r AS a, r AS b WHERE a.n < 9) SELECT n FROM r

-- the alias of USING is that of a table
-- fails: 42712
SELECT 1 FROM trips JOIN drivers USING (id) AS trips

-- ANY with an operator that is no test
-- fails: 42809
SELECT id + ANY ('{1,2}') FROM trips

-- aggregates get the rows of a large sorted subquery in their order
WITH sorted AS (SELECT n FROM generate_series(1, 300000) AS n ORDER BY n DESC), marked AS (SELECT n, n % 2 AS odd FROM sorted)
SELECT odd, md5(string_agg(n::text, ',')), md5(json_agg(n)::text) FROM marked GROUP BY odd ORDER BY odd

-- several readers get the rows of a sorted query in WITH in their order
WITH sorted AS (SELECT n FROM generate_series(1, 300000) AS n ORDER BY n DESC)
SELECT (SELECT n FROM sorted LIMIT 1), (SELECT (array_agg(n))[200000] FROM sorted)

-- DISTINCT ON takes the first rows of a sorted subquery
SELECT DISTINCT ON (rest) n FROM (SELECT n, n % 3 AS rest FROM generate_series(1, 300000) AS n ORDER BY rest, n DESC) AS sorted

-- a partition has the order of a sorted subquery
SELECT id, row_number() OVER (PARTITION BY city) FROM (SELECT id, city FROM trips ORDER BY city, id DESC) AS sorted ORDER BY id

-- an aggregate gets the rows of a sorted subquery for each outer row
SELECT id, (SELECT json_agg(t) FROM (SELECT id, km FROM trips WHERE driver_id = d.id ORDER BY started DESC LIMIT 2) AS t)
FROM drivers AS d ORDER BY id

-- the keys of the objects in an array
SELECT id, jsonb_object_keys(jsonb_array_elements(items)) FROM visits ORDER BY id

-- groups of the elements of nested sets
SELECT unnest(string_to_array(unnest(tags), ' ')) AS word, count(*) FROM trips GROUP BY 1 ORDER BY 1

-- a left join whose subquery reads both sides
SELECT d.id, t.id FROM drivers AS d
LEFT JOIN trips AS t ON t.driver_id = d.id AND NOT EXISTS (SELECT FROM trips AS later WHERE later.driver_id = d.id AND later.id > t.id)
ORDER BY 1, 2

-- a left join with a function and any condition
SELECT id, item FROM visits LEFT JOIN jsonb_array_elements(items) AS item ON item->>'sku' LIKE 'b%' OR id = 3 ORDER BY id

-- filters in a JSON path
SELECT id, jsonb_path_query_array(items, '$[*] ? (@.price > 2 && (@.sku == "b" || @.sku < "b")).sku'), context @? '$ ? (@.utm != null)',
  jsonb_path_query_array('[1, "1", null, [2], {}, true, 1.0]', '$ ? (@ != 1)'), jsonb_contains(context, '{"n": 1}')
FROM visits ORDER BY id

-- a float that rounds to beyond an integer's range
-- fails: 22003
SELECT (32767.6 + id - 1)::float8::smallint FROM trips WHERE id = 1

-- what comes before the marked part of a SIMILAR pattern is as short as it can be
SELECT substring('xxyz' SIMILAR 'x+#"%#"z?' ESCAPE '#')

-- a partition has the order of a set's elements
SELECT id, n, row_number() OVER (PARTITION BY id) FROM trips, generate_series(riders, 1, -1) AS n ORDER BY id, n

-- an aggregate gets the rows of a sorted lateral subquery in their order
SELECT d.id, array_agg(t.id) FROM drivers AS d
LEFT JOIN LATERAL (SELECT id FROM trips WHERE driver_id = d.id ORDER BY km DESC LIMIT 3) AS t ON true GROUP BY d.id ORDER BY d.id

-- sorting leaves the rows of a lateral subquery in their order
SELECT d.id, t.id FROM drivers AS d, LATERAL (SELECT id FROM trips WHERE driver_id = d.id ORDER BY id DESC LIMIT 2) AS t ORDER BY d.id

-- a sorted subquery has its own WITH
SELECT array_agg(id) FROM (WITH sorted AS (SELECT id FROM trips ORDER BY id DESC) SELECT id FROM sorted) AS t

-- the nearest records for each outer row
SELECT d.id, (SELECT json_agg(v) FROM (SELECT id, labels FROM visits ORDER BY abs(id - d.id), id LIMIT 2) AS v) FROM drivers AS d ORDER BY 1

-- a subquery with several rows in a branch that no row takes
SELECT id, CASE WHEN id > 100 THEN (SELECT id FROM trips) END, coalesce(name, (SELECT city FROM trips WHERE driver_id = drivers.id))
FROM drivers WHERE name IS NOT NULL ORDER BY 1

-- a subquery with several rows in a branch that a row takes
-- fails: 21000
SELECT CASE WHEN id > 1 THEN (SELECT id FROM trips) END FROM drivers

-- equal outer values with different texts
SELECT (SELECT zero::text FROM drivers WHERE id = 1), (SELECT started + span FROM trips WHERE id = 1), l.spans
FROM (VALUES (1, 0::float8, interval '1 day'), (2, '-0', '24 hours')) AS v(n, zero, span),
    LATERAL (SELECT ARRAY[span] AS spans FROM drivers WHERE id = 1) AS l
ORDER BY n

-- equal aggregates with different texts in a subquery
SELECT (SELECT max(span)::text FROM drivers WHERE id = 1), count(*)
FROM (VALUES (1, interval '1 day'), (2, '24 hours')) AS v(n, span) GROUP BY n ORDER BY n

-- a table's row against a row of other types
-- fails: 42804
SELECT * FROM (SELECT id, driver_id FROM trips) AS pair WHERE pair IN (ROW(1, 1))

-- a result without columns
SELECT FROM trips

-- rows as results
SELECT ROW(id, words, bytes, moment, texts, pair, ROW(flag, money, interval '1 day')), ARRAY[ROW(id, token), NULL], NULL::record
FROM edges ORDER BY id

-- the mode and the distinct values of many rows
SELECT mode() WITHIN GROUP (ORDER BY (n % 777)::text), cardinality(array_agg(DISTINCT n / 7.0)) FROM generate_series(1, 30000) AS n

-- membership in an array from a column or a subquery
SELECT id, large = ANY (numbers), large <> ALL (numbers), words = ANY (texts), NULL::bigint = ANY (numbers),
    small = ANY (ARRAY(SELECT small FROM edges WHERE id < 3)), small = ANY (ARRAY(SELECT small FROM edges WHERE false))
FROM edges ORDER BY id
