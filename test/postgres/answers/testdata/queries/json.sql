-- constants
SELECT '{"b":1.50,"a":[1e2,{"c":null}],"aa":"x\ny"}'::jsonb, '{"b":1.50, "a":[1e2]}'::json,
    '{"b":1.50, "a":[1e2 ]}'::json->'a', '{"a":1,"a":2}'::jsonb

-- documents in a column
SELECT j::jsonb::text, j::jsonb->>'a', j::jsonb->'b', j::json->>'a', j::jsonb#>>'{a,0}', j::jsonb->'a'->-1,
    jsonb_typeof(j::jsonb->'b'), jsonb_pretty(j::jsonb), jsonb_strip_nulls(j::jsonb) FROM (VALUES
    ('{"b":1.50,"a":[1e2,{"z":{},"c":null}],"aa":"x{\u00e9\u001f"}'), ('{"a":1, "a" : 2.0}'), (' [1] '), ('"s"'), (NULL),
    ('{"a":[], "b":-0.0}')) v(j) ORDER BY j

-- the order of jsonb
SELECT j::jsonb FROM (VALUES
    ('{"b":1}'),('[]'),('null'),('"a"'),('"ab"'),('10'),('9.5'),('-1'),('-1.5'),('true'),('false'),('[1,2]'),('[3]'),('{"a":2}'),('{}'),('{"a":1,"b":1}'))
    v(j) ORDER BY 1

-- containment and keys
SELECT j::jsonb @> '{"a":1}', j::jsonb @> '[1]', j::jsonb @> '1', j::jsonb @> '{"b":[{"c":2.0}]}', j::jsonb ? 'a', j::jsonb
    ?| ARRAY['a','z'], j::jsonb ?& ARRAY['a','b'], j::jsonb @> jsonb_build_object('a', length(j)*0+1), j::jsonb @> '{}' FROM
    (VALUES ('{"a":1,"b":[{"c":2,"d":1}]}'),('[1,"a"]'),('1'),('"a"'),('{}'),(NULL)) v(j) ORDER BY j

-- changing documents
SELECT '{"a":1}'::jsonb || '{"a":2,"b":3}', '[1]'::jsonb || '2', '{"a":1,"b":2}'::jsonb - 'a', '["a",1]'::jsonb - 'a',
    '[1,2,3]'::jsonb - -1, '[1,2,3]'::jsonb - 0, jsonb_set('{"a":{"b":1}}', '{a,c}', '2'), ('{"a":{"b":1}}'::jsonb)['a']['b']

-- the members of a jsonb
SELECT key, value FROM jsonb_each('{"bb":1.50,"a":"x"}')

-- the members of a json
SELECT * FROM json_each_text('{"bb":1.50,"a":"x", "c":[1, 2]}')

-- elements
SELECT e, e->>'a', value FROM jsonb_array_elements('[{"a":1.10},2]') e

-- a record in the select list
SELECT (jsonb_each('{"a":1,"b":2}')).*, jsonb_object_keys('{"a":1}')

-- records
SELECT * FROM jsonb_to_recordset('[{"a":1,"b":"x"},{"a":2,"c":[1]}]') x(a int, b text, c int[])

-- aggregates
SELECT json_agg(id ORDER BY id), jsonb_agg(city ORDER BY id), json_object_agg(id, city ORDER BY id), jsonb_object_agg(id,
    fare), json_agg(t ORDER BY id) FROM (SELECT id, city, fare FROM trips) t

-- paths
SELECT jsonb_path_query_first('{"a":[{"b":1},{"b":2}]}', '$.a[*].b'), jsonb_path_query_array('{"a":[{"b":1},{"b":2}]}',
    '$.a.b'), jsonb_path_exists('{}', '$.x')

-- a struct from plain JSON
SELECT id, (car->>'seats')::int, (car->'seats')::numeric, car->'seats' > '4', car IS NULL, car::text, car @>
    '{"make":"Fiat"}' FROM drivers ORDER BY car->>'make', id LIMIT 5

-- nested columns from a schema
SELECT id, pair, counts, pairs, pair->>'s', counts->>'a', pairs->0->>'s', jsonb_array_length(pairs) FROM edges ORDER BY id

-- a record's own JSON
SELECT id, context, context::text, items, items->0, items->-1->>'price' FROM visits ORDER BY id

-- absent keys and nulls
SELECT id, context ? 'utm', context->'utm', context->'utm' IS NULL, context @> '{"utm": null}' FROM visits ORDER BY id

-- numbers as they were written
SELECT id, context->>'qty', (context->>'qty')::numeric, context->'qty' > '2', (context->>'qty')::float8 FROM visits ORDER BY
    id

-- keys with dots, and in two cases
SELECT id, labels->>'app.name', labels->>'app_name', labels->>'Zone', labels->>'zone' FROM visits ORDER BY id

-- fields that are verbatim
SELECT id, context->>'page', context->'page', (context->>'n')::int, context->>'n', context#>>'{device,os}', context->>'new'
    FROM visits ORDER BY id

-- times and quoted numbers as they were written
SELECT id, context->>'at', context->'code', context->>'code' FROM visits ORDER BY id

-- the elements of a list of objects
SELECT id, sum((i->>'price')::numeric) FROM visits, jsonb_array_elements(items) i GROUP BY id ORDER BY id

-- an empty array is asked for an array from a column
SELECT '[]'::jsonb @> items FROM visits WHERE id = 2

-- changes at a path with an index
SELECT jsonb_set(items, '{0,price}', '1'), jsonb_set(items, '{9}', '1'), items #- '{-1,sku}', context #- '{utm,source}',
    jsonb_insert(items, '{0}', '"first"'), jsonb_insert(items, '{0}', '"second"', true)
FROM visits ORDER BY id

-- a contained value from a column
SELECT items @> jsonb_path_query_array(items, '$[last]'), labels <@ '{"app.name": "cart", "Zone": "a", "x": 1}', context @> (context - 'page')
FROM visits ORDER BY id

-- rows and arrays as JSON in lines
SELECT row_to_json(d, true), array_to_json(scores, true), json_strip_nulls(row_to_json(d)), json_object(ARRAY['name', name])
FROM (SELECT id, name, car, scores FROM drivers) AS d ORDER BY id

-- an array as the last arguments
SELECT concat_ws('-', VARIADIC scores), concat(VARIADIC scores), jsonb_extract_path_text(car, VARIADIC ARRAY['make']) FROM drivers ORDER BY id

-- a field with a length
SELECT id, sku FROM visits, jsonb_to_recordset(items) AS item(sku varchar(3)) ORDER BY 1, 2

-- a field that is too long
-- fails: 22001
SELECT * FROM jsonb_to_record('{"sku": "abcd"}') AS item(sku varchar(3))
