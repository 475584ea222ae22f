-- division by zero
-- fails: 22012
SELECT id / (riders - 1) FROM trips

-- division of a double by zero
-- fails: 22012
SELECT km / 0 FROM trips

-- the remainder of zero
-- fails: 22012
SELECT id % 0 FROM trips

-- a syntax error
-- fails: 42601
SELECT id FROM trips WHERE

-- a missing table
-- fails: 42P01
SELECT * FROM nowhere

-- a missing column
-- fails: 42703
SELECT nothing FROM trips

-- a missing function
-- fails: 42883
SELECT nothing(id) FROM trips

-- an ambiguous column
-- fails: 42702
SELECT id FROM trips, drivers

-- a column outside of its group
-- fails: 42803
SELECT city, km FROM trips GROUP BY city

-- text that is no number
-- fails: 22P02
SELECT city::int FROM trips

-- text that is no date
-- fails: 22007
SELECT 'soon'::date

-- an overflow
-- fails: 22003
SELECT large + 1 FROM edges

-- a number that does not fit its cast
-- fails: 22003
SELECT fare::numeric(2,1) FROM trips

-- a subquery with many rows
-- fails: 21000
SELECT (SELECT id FROM trips)

-- a wrong pattern
-- fails: 2201B
SELECT city ~ '(' FROM trips

-- a sum of text
-- fails: 42883
SELECT sum(city) FROM trips

-- comparing text with a number
-- fails: 42883
SELECT id FROM trips WHERE city = 1

-- an unknown zone beside a unit from a column
-- fails: 22023
SELECT date_trunc(unit, started, 'Mars') FROM trips, (VALUES ('day'), ('hour')) AS units (unit)
