-- Dates and times.

-- DuckDB's seconds have no fraction.
CREATE TEMP MACRO postgres_date_part(field, moment) AS CASE
    WHEN lower(field) IN ('second', 'seconds', 'sec', 'secs', 's') THEN date_part('microsecond', moment) / 1e6
    WHEN lower(field) IN ('millisecond', 'milliseconds', 'msec', 'msecs', 'ms') THEN date_part('microsecond', moment) / 1e3
    ELSE date_part(field, moment)::DOUBLE END;

-- With more than 18 digits, DuckDB widens a product instead of failing.
CREATE TEMP MACRO postgres_extract(field, moment) AS dialect_cast(postgres_date_part(field, moment), CASE
    WHEN lower(field) = 'epoch' AND typeof(moment) = 'DATE' THEN 'DECIMAL(19,0)'
    WHEN lower(field) IN ('epoch', 'julian', 'second', 'seconds', 'sec', 'secs', 's') THEN 'DECIMAL(20,6)'
    WHEN lower(field) IN ('millisecond', 'milliseconds', 'msec', 'msecs', 'ms') THEN 'DECIMAL(19,3)'
    ELSE 'DECIMAL(19,0)' END);

-- Where a function has no form for a date, PostgreSQL takes its midnight in the session's zone.
CREATE TEMP MACRO dialect_moment(x) AS dialect_retype(x, 'DATE|VARCHAR|"NULL"', 'TIMESTAMPTZ');

-- DuckDB counts the days between two moments by the session's calendar, in which some have 23 or 25 hours.
CREATE TEMP MACRO dialect_utc(x) AS make_timestamp(epoch_us(x::TIMESTAMPTZ));
CREATE TEMP MACRO dialect_minus(a, b) AS CASE
    WHEN typeof(a) = 'TIMESTAMP WITH TIME ZONE' AND typeof(b) IN ('TIMESTAMP WITH TIME ZONE', 'TIMESTAMP', 'DATE')
    THEN cast_to_type(dialect_utc(a) - dialect_utc(b), a - b)
    ELSE a - b END;

-- AT TIME ZONE. PostgreSQL counts an offset westwards, and takes an abbreviation such as CET for a fixed offset.
CREATE TEMP MACRO timezone(zone, moment) AS system.main.timezone(CASE
    WHEN regexp_matches(zone, '(?i)^(UTC|GMT)?[-+]\d\d?(:00)?$') THEN regexp_replace(zone, '.*([-+])0?(\d+).*', 'Etc/GMT\1\2')
    WHEN regexp_matches(zone, '(?i)^([a-z]{2,3}T|(UTC|GMT)[-+].*)$') AND upper(zone) NOT IN ('GMT', 'EST', 'MST', 'HST')
    THEN error('the time zone ' || zone || ' is not supported: use a name such as Europe/Rome')
    ELSE zone END, dialect_moment(moment));

CREATE TEMP MACRO postgres_date_trunc
    (field, moment) AS date_trunc(field, dialect_moment(moment)),
    (field, moment, zone) AS timezone(zone, date_trunc(field, timezone(zone, moment::TIMESTAMPTZ)));

-- Centuries and millennia begin with their year 1.
CREATE TEMP MACRO dialect_trunc_long(field, moment) AS date_trunc(field, dialect_moment(moment) - INTERVAL 1 YEAR) + INTERVAL 1 YEAR;

CREATE TEMP MACRO postgres_date_bin(stride, moment, origin) AS dialect_moment(moment) - to_microseconds(
    ((epoch_us(dialect_moment(moment)) - epoch_us(cast_to_type(origin, dialect_moment(moment)))) % epoch_us(stride::INTERVAL)
        + epoch_us(stride::INTERVAL)) % epoch_us(stride::INTERVAL));

CREATE TEMP MACRO postgres_clock_timestamp() AS now();
CREATE TEMP MACRO postgres_statement_timestamp() AS now();

CREATE TEMP MACRO postgres_make_interval(years := 0, months := 0, weeks := 0, days := 0, hours := 0, mins := 0, secs := 0) AS
    to_months((12 * years + months)::INTEGER) + to_days((7 * weeks + days)::INTEGER) + to_seconds(3600e0 * hours + 60e0 * mins + secs);

-- Translates a template of to_char into one of strftime. A pattern that has no counterpart stays behind a %!, which
-- strftime refuses. What strftime cannot print itself is put between control characters for dialect_finish.
CREATE TEMP MACRO dialect_pattern(pattern) AS coalesce(
    list_transform([MAP {
        'MONTH': chr(1) || '%B         ' || chr(2), 'FMMONTH': '%B', 'MON': '%b', 'FMMON': '%b',
        'DAY': chr(1) || '%A         ' || chr(2), 'FMDAY': '%A', 'DY': '%a', 'FMDY': '%a', 'AM': '%p', 'PM': '%p'
    }[upper(pattern)]], lambda word: CASE
        WHEN regexp_matches(pattern, '^(FM|fm)?[a-z]+$') THEN chr(5) || word || chr(5)
        WHEN regexp_matches(pattern, '^(FM|fm)?[A-Z]+$') THEN chr(4) || word || chr(4)
        ELSE word END)[1],
    MAP {
        'YYYY': '%Y', 'FMYYYY': '%Y', 'YY': '%y', 'IYYY': '%G', 'IW': '%V', 'ID': '%u', 'Q': chr(3),
        'MM': '%m', 'FMMM': '%-m', 'DDD': '%j', 'DD': '%d', 'FMDD': '%-d',
        'HH24': '%H', 'FMHH24': '%-H', 'HH12': '%I', 'FMHH12': '%-I', 'HH': '%I', 'FMHH': '%-I',
        'MI': '%M', 'SS': '%S', 'MS': '%g', 'US': '%f', 'OF': '%z', '%': '%%'
    }[upper(pattern)],
    CASE
        WHEN prefix(pattern, '"') THEN replace(trim(pattern, '"'), '%', '%%')
        WHEN regexp_matches(pattern, '(?i)^([a-z]{2}|[dijwy])') THEN '%!' || pattern
        ELSE pattern END);
CREATE TEMP MACRO dialect_template(template) AS dialect_constant(list_reduce(
    list_transform(regexp_extract_all(template,
        '(?is)"[^"]*"|(?:FM)?(?:month|mon|day|dy|[iy]yyy|yy|iw|id|mm|ddd|dd|hh24|hh12|hh|mi|ssss|ss|ms|us|of|am|pm)|' ||
        'fm|fx|tm|th|tz|cc|rm|bc|ad|ff|[ap]\.m\.|.'), lambda pattern: dialect_pattern(pattern)),
    lambda joined, pattern: joined || pattern, ''));
CREATE TEMP MACRO dialect_finish(text, template, moment) AS CASE
    WHEN regexp_matches(template, '(?i)mon|da?y|q|[ap]m') THEN list_reduce(
        list_transform(regexp_extract_all(
            replace(regexp_replace(text, '\x01(.{9}) *\x02', '\1', 'g'), chr(3), quarter(moment)::VARCHAR),
            '\x04[^\x04]*\x04|\x05[^\x05]*\x05|[^\x04\x05]+'), lambda piece:
            CASE ascii(piece) WHEN 4 THEN upper(piece[2:-2]) WHEN 5 THEN lower(piece[2:-2]) ELSE piece END),
        lambda joined, piece: joined || piece, '')
    ELSE text END;

CREATE TEMP MACRO postgres_to_char(moment, template) AS
    dialect_finish(strftime(dialect_moment(moment), dialect_template(template)), template, moment);

CREATE TEMP MACRO dialect_parse_time(text, template) AS
    strptime(text, regexp_replace(dialect_template(template), '[\x01\x04\x05]| *\x02', '', 'g'));
CREATE TEMP MACRO postgres_to_date(text, template) AS dialect_parse_time(text, template)::DATE;
CREATE TEMP MACRO postgres_to_timestamp
    (seconds) AS to_timestamp(seconds),
    (text, template) AS dialect_parse_time(text, template)::TIMESTAMPTZ;
