-- Records a broker's boot id unless it has had a higher one. KEYS: korvet:broker:boots
-- ARGV: 1 broker id  2 boot id (UUIDv7 as text: later ones compare greater)
-- Returns {highest boot id}.
local highest = redis.call('HGET', KEYS[1], ARGV[1])
if highest and highest > ARGV[2] then return {highest} end
redis.call('HDEL', KEYS[1], ':') -- after this write a full Redis accepts the next one
redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
return {ARGV[2]}
