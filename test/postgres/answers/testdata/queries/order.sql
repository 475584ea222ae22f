-- elements of a function after a join
SELECT t.id, string_agg(step, '') FROM drivers d JOIN trips t ON t.driver_id = d.id, jsonb_array_elements_text(t.note::jsonb->'via') AS step
WHERE t.id = 1 GROUP BY 1

-- elements of a function of two tables
SELECT t.id, array_agg(n) FROM trips t JOIN drivers d ON d.id = t.driver_id, unnest(d.scores || t.id) AS n GROUP BY 1 ORDER BY 1

-- elements that a common table passes on
WITH parts AS (SELECT t.id, n FROM trips t JOIN drivers d ON d.id = t.driver_id, unnest(d.scores || t.id) AS n)
SELECT id, json_agg(n) FROM parts GROUP BY 1 ORDER BY 1

-- elements of a lateral select list
SELECT id, array_agg(tag) FROM trips, LATERAL (SELECT unnest(tags) AS tag) AS t GROUP BY 1 ORDER BY 1

-- an array from the elements of an outer column
SELECT id, ARRAY(SELECT jsonb_array_elements(items)->>'sku'), ARRAY(SELECT generate_series(id, 6)) FROM visits ORDER BY 1

-- the first elements of an outer column
SELECT id, (SELECT unnest(tags) LIMIT 1), ARRAY(SELECT n FROM generate_series(id, 9) AS n LIMIT 3 OFFSET 1) FROM trips ORDER BY 1

-- windows over the elements of an outer column
SELECT id, ARRAY(SELECT sum(n) OVER (ROWS 1 PRECEDING) + row_number() OVER () FROM generate_series(id, 6) AS n) FROM drivers ORDER BY 1

-- values and unions of outer columns
SELECT id, ARRAY(SELECT n FROM (VALUES (riders), (id), (7), (driver_id)) AS v(n) WHERE n > 1),
    (SELECT json_agg(n) FROM (SELECT riders AS n UNION ALL SELECT 9 UNION ALL SELECT id) AS u),
    (SELECT riders UNION ALL SELECT 9 UNION ALL SELECT id OFFSET 1 LIMIT 1)
FROM trips ORDER BY 1

-- the first rows of a sorted subquery after a join
SELECT t.id, d.name FROM (SELECT * FROM trips ORDER BY id DESC) t LEFT JOIN drivers d ON d.id = t.driver_id LIMIT 3

-- the rows of a union of totals
SELECT json_agg(totals) FROM (SELECT 'edges' AS name, count(*) FROM edges UNION ALL SELECT 'trips', count(*) FROM trips UNION ALL SELECT 'none', 0) AS totals
