CREATE TABLE trips (
    id bigint, driver_id bigint, city text, km double precision, fare numeric(10,2), riders integer, paid boolean,
    started timestamptz, ended timestamptz, day date, tags text[], note text
);
CREATE TABLE drivers (id bigint, name text, hired date, seen timestamp, rating double precision, car jsonb, scores bigint[]);
CREATE TABLE edges (
    id integer, flag boolean, small integer, large bigint, single real, wide double precision, money numeric(10,2),
    huge numeric(38,0), fine numeric(38,18), words text, bytes bytea, day date, moment timestamptz, clock timestamp,
    token uuid, numbers bigint[], texts text[], moments timestamptz[], pair jsonb, counts jsonb, pairs jsonb
);
CREATE TABLE visits (id bigint, context jsonb, labels jsonb, items jsonb);
