-- Deregisters a broker, unless a newer one has registered under its id.
-- KEYS: 1 korvet:broker:nodes  2 korvet:broker:departures
-- ARGV: 1 broker id  2 boot id
-- Returns 1 if the broker was removed, else 0.
local cur = redis.call('HGET', KEYS[1], ARGV[1])
if not cur or cjson.decode(cur).boot ~= ARGV[2] then return 0 end
redis.call('HDEL', KEYS[1], ARGV[1]) -- after this write a full Redis accepts the next one
redis.call('HSET', KEYS[2], ARGV[1], ARGV[2])
return 1
