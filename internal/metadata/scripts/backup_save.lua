-- Stores the record of a backup target, even if Redis is full, unless another run has its lease. KEYS: korvet:backups
-- ARGV: 1 the target's id  2 the run  3 the lease's length in ms  4 the record as JSON
--       5 the longest lease; one that ends later dates from before the clock was set back
-- A value is "<the lease's end> <run> <JSON>". Returns '', or the value of the other run.
local t = redis.call('TIME')
local now = t[1] * 1000 + math.floor(t[2] / 1000)
local old = redis.call('HGET', KEYS[1], ARGV[1]) or ''
local ends, run = string.match(old, '^(%d+) (%S+) ')
local left = (tonumber(ends) or 0) - now
if run ~= ARGV[2] and left > 0 and left <= tonumber(ARGV[5]) then return old end
redis.call('HDEL', KEYS[1], ':') -- after this write a full Redis accepts the next one
redis.call('HSET', KEYS[1], ARGV[1], string.format('%.0f %s ', now + ARGV[3], ARGV[2]) .. ARGV[4])
return ''
