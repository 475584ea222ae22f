-- Records the backup's progress, also with Redis full. KEYS: korvet:meta
-- ARGV: 1 generation  2 field  3 its expected value ('*' = any)  4 its new value ('' = none)
-- Returns 1, or 0 if the generation or the value is not the expected one.
local f = redis.call('HMGET', KEYS[1], 'generation', ARGV[2])
if f[1] ~= ARGV[1] or (ARGV[3] ~= '*' and (f[2] or '') ~= ARGV[3]) then return 0 end
redis.call('HDEL', KEYS[1], ARGV[2]) -- after this write a full Redis accepts the next one
if ARGV[4] ~= '' then redis.call('HSET', KEYS[1], ARGV[2], ARGV[4]) end
return 1
