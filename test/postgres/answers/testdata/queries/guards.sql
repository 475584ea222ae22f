-- FILTER guards a division
SELECT avg(km / (riders - 1)) FILTER (WHERE riders > 1), count(*) FILTER (WHERE riders > 1 AND km / (riders - 1) > 3) FROM trips

-- FILTER guards a division in a window
SELECT max(id % (riders - 1)) FILTER (WHERE riders > 1) OVER (ORDER BY id) FROM trips ORDER BY id

-- a later condition guards a division
SELECT id FROM trips WHERE km / (riders - 1) > 3.6 AND riders > 1 ORDER BY id

-- another column guards a division
SELECT id FROM trips WHERE fare > 20 AND mod(id, riders - 1) = 0 OR riders = 1 OR div(id, riders - 1) > 1 ORDER BY id

-- AND guards a division in a select list
SELECT riders > 1 AND km / -(riders - 1) ^ 2 < -3 FROM trips ORDER BY id

-- WHERE guards a division in the select list
SELECT km / (riders - 1) FROM trips WHERE riders > 1 ORDER BY id

-- an outer query guards a division
SELECT way FROM (SELECT id, riders, km / (riders - 1) AS way FROM trips) t WHERE riders > 1 AND way > 3 ORDER BY id

-- an outer CASE guards a division
WITH ways AS (SELECT id, riders, km / (riders - 1) AS way FROM trips) SELECT CASE WHEN riders > 1 THEN way END FROM ways ORDER BY id

-- CASE and COALESCE guard a repeated division
SELECT CASE WHEN riders > 1 THEN km / (riders - 1) END, CASE WHEN riders > 2 THEN km / (riders - 1) + 1 END,
    coalesce(nullif(riders = 1, false)::int, id / (riders - 1)) AS a, coalesce(nullif(riders = 1, false)::int, id / (riders - 1), 0) AS b,
    CASE WHEN riders > 1 THEN round((km / (riders - 1))::numeric, 2)::text END AS c
FROM trips ORDER BY id

-- a join guards a division
SELECT t.id FROM trips t JOIN drivers d ON d.id = t.driver_id AND t.riders > 1 WHERE t.km / (t.riders - 1) > d.id ORDER BY 1

-- HAVING guards a division
SELECT id / riders, count(*) FROM trips GROUP BY id / riders
HAVING sum(riders - 1) > 0 AND sum(km) / sum(riders - 1) > 1 AND id / riders >= 0 ORDER BY 1

-- HAVING guards a division in the select list
SELECT city, sum(km) / sum(riders - 1) FROM trips GROUP BY city HAVING sum(riders - 1) > 0 ORDER BY 1

-- FILTER guards the length of a substring
SELECT max(substr(city, 1, strpos(city, ' ') - 1)) FILTER (WHERE city LIKE '% %'),
    min(substring(city FROM 1 FOR strpos(city, ' ') - 1)) FILTER (WHERE city LIKE '% %')
FROM trips

-- a division by zero in the only condition
-- fails: 22012
SELECT id FROM trips WHERE km / (riders - 1) > 3

-- a division by zero among conditions that do not guard it
-- fails: 22012
SELECT id FROM trips WHERE id > 0 AND km / (riders - 1) > 3

-- NULL does not guard a division of constants
-- fails: 22012
SELECT NULL + 1 / 0
