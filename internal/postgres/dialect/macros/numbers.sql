-- Arithmetic.

-- With integer_division, the parser reads / as //. The macros are parsed before that setting applies, so their own /
-- always gives a fraction. DuckDB's operators give null or infinity for a divisor of zero.
CREATE TEMP MACRO "//"(a, b) AS
    CASE WHEN b = 0 AND a IS NOT NULL THEN error('division by zero') ELSE system.main."//"(a, b) END;
CREATE TEMP MACRO "%"(a, b) AS
    CASE WHEN b = 0 AND a IS NOT NULL THEN error('division by zero') ELSE system.main."%"(a, b) END;
CREATE TEMP MACRO postgres_mod(a, b) AS a % b;
CREATE TEMP MACRO postgres_div(a, b) AS ((a - a % b) // b)::DECIMAL(38,0);

-- The forms for a query in which a condition may guard a division.
CREATE TEMP MACRO dialect_divisor(b) AS nullif(b, 0);
CREATE TEMP MACRO guarded_mod(a, b) AS postgres_mod(a, dialect_divisor(b));
CREATE TEMP MACRO guarded_div(a, b) AS postgres_div(a, dialect_divisor(b));

-- In PostgreSQL the sum of integers is a bigint, and that of bigints a numeric, which decides how it is divided. DuckDB
-- has a HUGEINT for both. So integers are summed as decimals, and decimals without a fraction as HUGEINTs. The sum's
-- type then tells the two apart, and the common sum of bigints needs no cast for each row.
CREATE TEMP MACRO dialect_summand(x) AS dialect_cast(x,
    regexp_replace(regexp_replace(typeof(x), '^DECIMAL\(\d+,0\)$', 'HUGEINT'), '^(INTEGER|SMALLINT)$', 'DECIMAL(18,0)'));
CREATE TEMP MACRO dialect_sum(total) AS list_transform([total], lambda once:
    dialect_cast(once, replace(replace(typeof(once), 'DECIMAL(38,0)', 'BIGINT'), 'HUGEINT', 'DECIMAL(38,0)')))[1];

-- Like floor, these give a double for an integer.
CREATE TEMP MACRO postgres_sign(x) AS cast_to_type(sign(x), floor(x));
CREATE TEMP MACRO dialect_round_away(x) AS cast_to_type(round(x), floor(x));

-- PostgreSQL rounds half of a double to the even number, and half of a numeric away from zero.
CREATE TEMP MACRO postgres_round
    (x) AS dialect_round_away(x) - CASE WHEN typeof(x) IN ('DOUBLE', 'FLOAT') AND abs(x % 2) = 0.5 THEN sign(x) ELSE 0 END,
    (x, scale) AS dialect_cast(round(dialect_push(x, scale), scale::INTEGER), 'DECIMAL(38,' || greatest(scale::INTEGER, 0) || ')');
CREATE TEMP MACRO dialect_round_to(x, type_name) AS dialect_cast(round(x), type_name);
CREATE TEMP MACRO postgres_trunc
    (x) AS cast_to_type(trunc(x), floor(x)),
    (x, scale) AS dialect_cast(trunc(dialect_push(x, scale), scale::INTEGER), 'DECIMAL(38,' || greatest(scale::INTEGER, 0) || ')');

-- No DECIMAL can have a scale that differs from row to row.
CREATE TEMP MACRO dialect_round_by(x, scale) AS round(dialect_push(x::DOUBLE, 0), scale::INTEGER);
CREATE TEMP MACRO dialect_trunc_by(x, scale) AS trunc(dialect_push(x::DOUBLE, 0), scale::INTEGER);

CREATE TEMP MACRO postgres_width_bucket(x, low, high, buckets) AS
    list_transform([floor((x::DOUBLE - low) * buckets / (high - low)) + 1], lambda dialect_bucket:
        CASE WHEN dialect_bucket < 0 THEN 0 WHEN dialect_bucket > buckets THEN buckets + 1 ELSE dialect_bucket END)[1]::INTEGER;

-- For the statistics of a constant column.
CREATE TEMP MACRO dialect_null_for_nan(x) AS nullif(x, 'NaN'::DOUBLE);

-- DuckDB would cut a percentile between two decimals to their scale.
CREATE TEMP MACRO dialect_continuous(x) AS dialect_retype(x, 'DECIMAL.*|FLOAT', 'DOUBLE');
