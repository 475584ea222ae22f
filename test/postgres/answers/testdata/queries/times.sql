-- a range of time
SELECT id FROM trips WHERE started >= '2026-03-29' AND started < timestamptz '2026-04-01 00:00' ORDER BY id

-- days
SELECT started::date, count(*) FROM trips GROUP BY 1 ORDER BY 1

-- truncation
SELECT date_trunc('hour', started), date_trunc('day', started), date_trunc('week', started), date_trunc('quarter', started),
    date_trunc('month', day), date_trunc('day', started, 'Asia/Tokyo'), date_trunc('minute', started::timestamp)
FROM trips ORDER BY id

-- truncation to a century
SELECT date_trunc('century', timestamp '2026-01-01')

-- fields
SELECT extract(year FROM started), extract(hour FROM started), extract(second FROM started), extract(dow FROM started), extract(isodow FROM day),
    extract(week FROM day), extract(milliseconds FROM started), date_part('second', started), date_part('doy', day)
FROM trips ORDER BY id

-- seconds since the epoch
SELECT extract(epoch FROM started), extract(epoch FROM started) * 1000, extract(epoch FROM day), extract(epoch FROM started)::bigint,
    to_timestamp(id * 1000000.5)
FROM trips ORDER BY id

-- a field is not divided as an integer
SELECT (extract(month FROM day) / 2)::float FROM trips ORDER BY id

-- Grafana's time macros
SELECT floor(extract(epoch FROM started) / 300) * 300 AS "time", sum(km) FROM trips
WHERE started BETWEEN '2026-03-28T00:00:00Z' AND '2026-03-31T23:59:59.999Z' GROUP BY 1 ORDER BY 1

-- Superset's time grains
SELECT DATE_TRUNC('minute', started) + INTERVAL '5 seconds' * FLOOR(EXTRACT(SECOND FROM started) / 5),
    DATE_TRUNC('hour', started) + INTERVAL '15 minutes' * FLOOR(EXTRACT(MINUTE FROM started) / 15)
FROM trips WHERE started >= TO_TIMESTAMP('2026-03-28 11:00:00.000000', 'YYYY-MM-DD HH24:MI:SS.US') AND day < TO_DATE('2026-04-01', 'YYYY-MM-DD')
ORDER BY id

-- bins
SELECT date_bin('15 minutes', started, '2001-01-01'), date_bin(interval '7 hours', started::timestamp, timestamp '2030-01-01') FROM trips ORDER BY id

-- adding to times
SELECT day + 1, day - riders, day + interval '1 month', started + interval '1 day', started + interval '25 hours', started - '90 min'::interval,
    started + riders * interval '1 minute', day + make_interval(days => riders)
FROM trips ORDER BY id

-- 24 hours across a change of the clocks
SELECT started + interval '24 hours' FROM trips ORDER BY id

-- durations
SELECT ended - started, extract(epoch FROM ended - started), ended - started > interval '1 hour', started - lag(started) OVER (ORDER BY started)
FROM trips ORDER BY id

-- a duration across a change of the clocks
SELECT max(ended) - min(started), avg(ended - started) FROM trips

-- ages
SELECT age(timestamp '2026-03-01', hired::timestamp), age(seen, timestamp '2026-01-31 18:00') FROM drivers ORDER BY id

-- dividing an interval
SELECT (ended - started) / 2 FROM trips ORDER BY id

-- the sum of intervals
SELECT sum(ended - started) FROM trips

-- time zones
SELECT started AT TIME ZONE 'America/New_York', started::timestamp AT TIME ZONE 'UTC', day AT TIME ZONE 'UTC', started AT TIME ZONE 'UTC+2', started::time
FROM trips ORDER BY id

-- local times that a change of the clocks skips or repeats
SELECT seen::timestamptz, timestamptz '2026-10-25 02:30' FROM drivers ORDER BY id

-- the abbreviation of a zone
SELECT started AT TIME ZONE 'CET' FROM trips

-- formatting
SELECT to_char(started, 'YYYY-MM-DD"T"HH24:MI:SS.MS OF'), to_char(day, 'Dy, FMDD Mon yy'), to_char(day, 'Month Day "Q"Q IYYY-IW'), to_char(started, 'HH12 AM')
FROM trips ORDER BY id

-- formatting a number
SELECT to_char(fare, '999.9') FROM trips

-- filling gaps
SELECT d::date, count(id) FROM generate_series(date '2026-03-28', date '2026-03-31', '1 day') d LEFT JOIN trips ON date_trunc('day', started) = d
GROUP BY d ORDER BY d

-- the present
SELECT now() > started, current_date - 1 < current_date, now() - interval '1 hour' < current_timestamp, now()::date = current_date FROM trips WHERE id = 5

-- the name of the present
SELECT current_date FROM trips WHERE false

-- forms of offsets
SELECT '2026-03-25T10:00Z'::timestamptz AS a, timestamptz '2026-03-25 10:00+02' AS b, CAST('2026-03-25 10:00:00 +02:00' AS timestamptz) AS c,
    timestamp with time zone '2026-03-25 10:00:00.5 -0230' AS d, '2026-03-25 10:00 UTC'::timestamptz AS e,
    '2026-03-25 10:00:00+02'::timestamp AS f, timestamp '2026-03-25 10:00 CET' AS g, '2026-03-25 23:00-05'::date AS h

-- offsets in comparisons
SELECT started > '2026-03-28T23:29Z' AS a, '2026-03-29 01:30+02' = started AS b, day = '2026-03-28 23:00-05' AS c,
    started NOT BETWEEN '2026-03-28 12:00:00 +0200' AND '2026-03-29 01:00:00 +02:00' AS d, city > '2026-03-28 10:00 CET' AS e
FROM trips ORDER BY id

-- an abbreviation in a cast
SELECT '2026-07-01 10:00:00 BST'::timestamptz

-- an abbreviation in a comparison
SELECT id FROM trips WHERE started < '2026-07-01 10:00:00 PST'

-- subtracting a constant
SELECT (day - '2026-03-01')::int, started - '2026-03-01', started - '2026-03-01 10:00+02' FROM trips ORDER BY id

-- a window over a period
SELECT count(*) OVER (ORDER BY started RANGE BETWEEN '1 day' PRECEDING AND CURRENT ROW),
    count(*) OVER (ORDER BY started RANGE BETWEEN interval '1 day' PRECEDING AND '12 hours' FOLLOWING)
FROM trips ORDER BY id

-- signs in an interval
SELECT interval '1 month - 1 day', '1 day + 2 hours'::interval

-- the precision of a timestamp
SELECT started::timestamp(3) with time zone, CAST(started AS timestamptz(0)) FROM trips ORDER BY id

-- the case of names of months and days
SELECT to_char(started, 'DD MON YYYY HH12 am'), to_char(day, 'MONTH|day|FMmonth|DY|Mon PM'), to_date('05 MAR 2026', 'DD MON YYYY') FROM trips ORDER BY id

-- a percentile of intervals
SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY ended - started) FROM trips

-- an offset after an abbreviation, which counts westwards
SELECT '2026-07-01 10:00:00 UTC+2'::timestamptz

-- intervals of one length stay apart
SELECT started + '1 day', started + '24 hours', day + interval '1 month', day + interval '30 days',
    coalesce(nullif(ended - started, ended - started), '1 month') AS month, coalesce(nullif(ended - started, ended - started), '30 days') AS days
FROM trips ORDER BY id

-- the modifier of an interval says what a bare number means
SELECT interval '90' day, interval '1:30' minute to second, interval '1-2' year to month, interval '1 2:03:04.567' day to second(1)

-- reading a week of the ISO year
SELECT to_date(to_char(hired, 'IYYY-IW'), 'IYYY-IW'), to_date(to_char(hired, 'IYYYIWID'), 'IYYYIWID'), to_date('2021-W53', 'IYYY-"W"IW')
FROM drivers ORDER BY id

-- negative hours on a clock of twelve
SELECT to_char(span, 'HH HH12 FMHH HH24 HHth')
FROM (VALUES (interval '-24 hours'), ('-12 hours'), ('-3 hours'), ('-1 minute'), ('12 hours'), (NULL)) AS spans (span) ORDER BY span
