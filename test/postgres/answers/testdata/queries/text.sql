-- LIKE
SELECT city LIKE 'R%', city LIKE '%\_%', city NOT LIKE '_slo', city ILIKE 'NEW\_%', city LIKE 'new!_%' ESCAPE '!', city SIMILAR TO '(R|O)%[eo]'
FROM trips ORDER BY id

-- regular expressions
SELECT city ~ 'om', city !~ '^O', city ~* 'OSL', city !~* 'r', city ~ '\ycity', E'a\nb' ~ 'a.b' FROM trips ORDER BY id

-- replacing and extracting by a pattern
SELECT regexp_replace(city, '[o]', '<\&>', 'gi'), regexp_replace(city, '(.)(.)', '\2\1'), substring(city FROM '_(\w+)'), substring(city FROM 'o.'),
    regexp_match(city, '(.)o(.)')
FROM trips ORDER BY id

-- a back reference in a pattern
SELECT 'aa' ~ '(a)\1'

-- parts of text
SELECT substring(city FROM 2 FOR 2), substr(city, -1, 4), substr(city, 0), left(city, -1), right(city, 2), split_part(city, ' ', 2), strpos(city, 'o')
FROM trips ORDER BY id

-- joining text
SELECT city || ': ' || km || ' km', concat(city, riders, NULL, km), concat_ws('/', city, fare), format('%s has %s', city, riders) FROM trips ORDER BY id

-- joining a boolean or a formula
SELECT concat(paid) AS paid, km * 2 || ' km' AS way FROM trips WHERE id = 1

-- changing text
SELECT upper(name), lower(name), initcap(name), length(name), lpad(id::text, 3, '0'), rpad(name, 4), replace(name, ' ', ''), md5(name),
    btrim(name, 'Ao'), trim(LEADING 'C' FROM name), reverse(name), translate(name, 'no', 'N')
FROM drivers ORDER BY id

-- aggregating text
SELECT string_agg(city, ', ' ORDER BY id), string_agg(DISTINCT city, '/' ORDER BY city), array_agg(id ORDER BY id DESC) FROM trips

-- arrays
SELECT tags[1], array_length(tags, 1), cardinality(tags), 'night' = ANY (tags), tags @> ARRAY['night'], array_to_string(tags, '+'),
    string_to_array(city, ' ')
FROM trips ORDER BY id

-- the text of an array in a comparison
SELECT id = ANY ('{1,3}'), city <> ALL ('{Rome,"new_york city"}'), id = ANY ('{1,NULL}'), km = ANY ('{}'), id = ANY (ARRAY[2]) FROM trips ORDER BY id

-- a negative subscript
SELECT tags[-1] FROM trips WHERE id = 1

-- the elements of an array
SELECT tag, count(*) FROM trips, unnest(tags) tag GROUP BY tag ORDER BY tag

-- numbered elements
SELECT id, tag, n FROM trips CROSS JOIN unnest(tags) WITH ORDINALITY AS u (tag, n) ORDER BY id, n

-- JSON in text
SELECT note::json -> 'pay', note::jsonb -> 'pay' ->> 'by', (note::json ->> 'tip')::int + 1, note::json #>> '{via,1}', note::json -> 'via' -> 0,
    note::jsonb ? 'via', json_typeof(note::json -> 'tip'), json_array_length(note::json -> 'via'), json_extract_path_text(note::json, 'pay', 'by')
FROM trips ORDER BY id

-- a struct as JSON
SELECT car ->> 'make', car -> 'seats' FROM drivers WHERE id > 0 AND car ->> 'make' <> 'Fiat' AND (car ->> 'seats')::int > 4

-- a map and a list of structs as JSON
SELECT counts ->> 'a b', element ->> 'n' FROM edges, jsonb_array_elements(pairs) element ORDER BY 2

-- the values of a JSON array
SELECT via.value FROM trips, jsonb_array_elements_text(note::jsonb -> 'via') AS via ORDER BY 1

-- building JSON
SELECT json_build_object('n', count(*)), json_agg(id ORDER BY id), to_json(min(name)), '{"a":1}'::jsonb FROM drivers

-- comparing JSON
SELECT '{"a":1}'::jsonb = '{"a": 1}'::jsonb AS same

-- containment in JSON
SELECT id FROM trips WHERE note::jsonb @> '{"tip":2}'

-- merging JSON
SELECT '{"a":1}'::jsonb || '{"b":2}'::jsonb

-- quotes in the text of an array
SELECT '{O''Brien,D''Arcy}'::text[], '{[a,b], c d ,"e\"f\\",NULL,"NULL",null,"",g\,h,"{}", (x:y)," z "}'::text[], '{ }'::int[],
    'O''Brien' = ANY ('{O''Brien,D''Arcy}') AS found

-- only the spaces of ASCII surround an element
SELECT E'{\t\u00a0}'::text[], E'\013{\013a\u2003\013, \u00a0b}\013'::text[], given::text[]
FROM (VALUES (E'{\t\u00a0}'), (E'\013{\013a\u2003\013, \u00a0b}\013')) AS texts (given) ORDER BY length(given)

-- joined bytes
SELECT string_agg(part, '\x00' ORDER BY id), string_agg(part, separator ORDER BY id DESC), string_agg(part, NULL) FILTER (WHERE id > 9)
FROM (VALUES (1, '\xff'::bytea, '\x01'::bytea), (2, NULL, '\x02'), (3, '', NULL), (4, '\x0a0b', '\x04')) AS parts (id, part, separator)

-- a wrong text of an array
-- fails: 22P02
SELECT '{a,,"b}'::text[]

-- comparing an array with a constant
SELECT tags = '{}' AS a, '{night}' <> t.tags AS b, tags @> '{night}' AS c, tags && '{x,"short trip"}' AS d, '{night}' <@ tags AS e,
    tags IN ('{}', '{night}') AS f, coalesce(tags, '{}'), coalesce(note, '{}'), note = '{"tip":null}' AS g, tags && ARRAY['night'] AS h
FROM trips t ORDER BY id

-- joining a null array
SELECT tags || CASE WHEN paid THEN ARRAY['z'] END, ARRAY['y'] || tags FROM trips WHERE id < 6 OR paid ORDER BY id

-- joining two null arrays
SELECT tags || tags AS both FROM trips WHERE id = 6

-- many patterns
SELECT city LIKE ANY (ARRAY['R%', '%\_%']), city ILIKE ANY ('{r%,o%}'), city NOT LIKE ALL (ARRAY['R%', 'O%']), city LIKE ALL ('{R%,%e}'),
    city NOT ILIKE ANY ('{r%,NULL}'), 'night' LIKE ANY (tags), (SELECT city LIKE ANY ('{O%}'))
FROM trips ORDER BY id

-- matches with flags
SELECT regexp_match(city, '(O)(.)', 'i'), regexp_matches(city, '[ro](.)', 'gi') FROM trips ORDER BY id, 2

-- the first match as a row
SELECT id, m FROM trips, regexp_matches(city, 'o.?') m ORDER BY id

-- classes in patterns
SELECT regexp_replace('a_1 -]b\w', '\W+', '.', 'g'), regexp_replace('a-b]c.', '[]\w]', '', 'g'), 'a\w' ~ '^a\\w$', 'aB1' ~ '^[[:lower:]][[:upper:]][^[:alpha:]]$',
    'a b' ~ '^a[\W]b', 'a w' ~ '\yw\y', regexp_replace('[a] b.c-d', '\[\w\]|[[:space:]]\w[\w.]', '#', 'g'), 'ab' ~ '^[a]\w$'

-- classes have all letters, which the test's PostgreSQL with its locale C does not know
SELECT regexp_replace('Zürich, Genève', '\W+', '_', 'g') AS words, 'Zürich' ~ '^[[:alpha:]]+$' AS letters

-- keys that look like paths
SELECT j ->> '/p', j -> '*', j ->> '$', j ->> '', j ->> '$type', j ->> '0', j -> 'arr' ->> '0', j -> 'arr' ->> -1, j ->> 'a~"b',
    j #>> '{arr,-1}', j #> '{arr,-2}', j #>> '{-1}', j #>> '{arr,-3}', j ->> 0
FROM (SELECT '{"/p":1,"p":2,"*":3,"$":4,"":5,"$type":6,"0":7,"arr":[8,"x"],"a~\"b":9,"-1":10}'::json AS j) d

-- timestamps in JSON
SELECT to_json(started), to_json(started::timestamp), row_to_json(t), json_build_object('at', started, 'n', id + 1) ->> 'at',
    json_build_array(started::text, started) ->> 0, json_build_array(id, started) ->> 1, to_json(ARRAY[started])
FROM (SELECT id, started, day FROM trips) t ORDER BY id

-- timestamps in aggregated JSON
SELECT json_agg(started ORDER BY id) ->> 0, json_object_agg(city, started) ->> 'Oslo' FROM trips WHERE id = 3

-- the members of a JSON object without an alias
SELECT json_each_text.* FROM json_each_text('{"a":"x","b":null}')

-- the members of a JSON object
SELECT id, e.*, f.value FROM trips, json_each_text(note::json) e JOIN json_each('{"tip":1,"via":"x"}') f USING (key) ORDER BY id, key

-- back references and lookaheads in tests
SELECT x ~ '(.)\1', x ~ '^(\d)\1{2,}$', x !~ '([a-z])-\1', x ~ '(\w).*\1$', x ~ '^(?!a)', x ~ '^(?=.*b)(?!.*\d)a', x ~* '^(?!A).*B$'
FROM (VALUES ('aa'), ('ab'), ('111'), ('11'), ('b-b'), ('b-c'), (''), (NULL), ('cab'), ('ab1'), ('abca')) AS texts (x)
