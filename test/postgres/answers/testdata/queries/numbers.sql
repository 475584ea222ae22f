-- integer division
SELECT 7 / 2, -7 / 2, -7 % 3, id / 2 AS half, riders / 2 AS pairs, mod(id, 4), km / 2 AS way, 2 ^ id AS power FROM trips ORDER BY id

-- sums and their types
SELECT sum(riders), sum(id), sum(km), sum(fare), sum(DISTINCT riders), sum(riders) FILTER (WHERE paid), count(*), count(km) FROM trips

-- sums beyond a bigint
SELECT sum(large), sum(huge) FILTER (WHERE id > 3), sum(small) FROM edges WHERE id > 2

-- a sum of integers is divided as an integer
SELECT sum(riders) / 2, 100 * sum(CASE WHEN paid THEN 1 ELSE 0 END) / count(*) AS percent FROM trips

-- a sum of bigints is not
SELECT sum(id) / count(*) AS mean FROM trips

-- averages
SELECT avg(km) AS km, avg(riders) AS riders, avg(fare) AS fare FROM trips

-- the quotient of decimals
SELECT fare / 3 AS third FROM trips WHERE id = 2

-- rounded averages and shares
SELECT city, round(avg(fare), 2), round(avg(km)::numeric, 1), round(100.0 * count(*) / sum(count(*)) OVER (), 1) AS share, avg(riders)::int
FROM trips GROUP BY city ORDER BY city

-- halves
SELECT round(km), round(-km), km::int, round(fare), round(fare, 1), fare::int, trunc(fare, 1), round(fare, -1), ceil(km), floor(fare)
FROM trips ORDER BY id

-- halves that a double cannot hold
SELECT round(1.005::float8::numeric, 2), 0.285::float8::numeric(5,2), trunc(0.29::float8::numeric, 2)

-- half of an average from a subquery
SELECT round(mean) FROM (SELECT avg(id) AS mean FROM trips WHERE id IN (2, 3)) AS means

-- casts to numeric
SELECT id::numeric, fare::numeric, 1.23456::numeric, km::numeric(6,1), CAST(riders AS decimal(5,2)), km::numeric AS free FROM trips WHERE id = 4

-- exact arithmetic
SELECT fare * riders, fare + 0.001, fare * 1.22, -fare, abs(-fare), id * 1.0, fare % 2 FROM trips ORDER BY id

-- a product beyond 18 digits
SELECT money * money AS square FROM edges WHERE id = 3

-- functions of doubles
SELECT sqrt(km), ln(1::float), log(100::float), power(km, 2), exp(0::float), width_bucket(km, 0, 10, 5) FROM trips ORDER BY id

-- rounding an integer
SELECT round(id) / 2, round(id / 1) / 2, trunc(id) / 2, sign(id) / 2, sign(fare) FROM trips WHERE id = 1

-- null divided by zero
SELECT sum(km) / count(km), 1 / nullif(count(km), 0) FROM trips WHERE id = 6

-- division is guarded by CASE
SELECT CASE WHEN riders > 1 THEN 12 / (riders - 1) END FROM trips ORDER BY id

-- percentiles
SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY fare), percentile_cont(0.25) WITHIN GROUP (ORDER BY km DESC),
    percentile_disc(0.5) WITHIN GROUP (ORDER BY id), mode() WITHIN GROUP (ORDER BY riders)
FROM trips WHERE id IN (1, 3, 4, 5)

-- statistics
SELECT round(stddev(km)::numeric, 6), round(var_pop(riders), 4), round(corr(km, riders)::numeric, 6), bool_and(paid), bool_or(paid) FROM trips

-- the correlation with a constant
SELECT corr(km, 1), regr_slope(km, 1), regr_intercept(km, 1), regr_r2(km, 1) FROM trips

-- a column as the scale
SELECT round(km::numeric, riders)::float, trunc(fare, t.riders)::float FROM trips t ORDER BY id

-- a wide sum is compared with a subquery's fractions without rounding them
SELECT sum(id) IN (SELECT 20.6 FROM trips), sum(id) > ALL (SELECT 20.6 FROM trips), sum(id) BETWEEN 20.6 AND 21.4 FROM trips

-- the sign of a power follows from all digits of its exponent
SELECT power(-1.0, exponent), (-1) ^ -exponent
FROM (VALUES (2.00), (3), (31.0), (9007199254740993), (99999999999999999999), (99999999999999999998)) AS exponents (exponent) ORDER BY exponent

-- a negative number to a power whose fraction a double would lose
-- fails: 2201F
SELECT power(-1.0, exponent) FROM (VALUES (10000000.00000000000000001)) AS exponents (exponent)
