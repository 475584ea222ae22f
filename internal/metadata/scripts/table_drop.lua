-- Detaches a table from its topic and lists it for deletion. This frees its name, and the topic may get a new table.
-- KEYS: korvet:storage:tables
-- ARGV: 1 table name  2 topic id  3 location  4 folder name  5 JSON with the time of the drop  6 new revision (random)
--       7 the value that `copied` must have, or '' for any
-- Returns {'OK', previous revision}, {'CHANGED'} if `copied` differs,
-- or {'GONE'} if the name no longer belongs to this table.
-- This must work on a full Redis. Redis then accepts HSET only after the script has written, hence the HDEL that
-- deletes nothing.
redis.call('HDEL', KEYS[1], ':')
local of = ':of:' .. ARGV[2]
local f = redis.call('HMGET', KEYS[1], ARGV[1], of, ':rev')
local have = f[1] and cjson.decode(f[1])
if not have or have.location ~= ARGV[3] then return {'GONE'} end
if ARGV[7] ~= '' and (have.copied or 0) ~= tonumber(ARGV[7]) then return {'CHANGED'} end
if f[2] == ARGV[1] then redis.call('HDEL', KEYS[1], of) end
redis.call('HDEL', KEYS[1], ARGV[1])
redis.call('HSET', KEYS[1], ':dropped:' .. ARGV[4], ARGV[5], ':rev', ARGV[6])
return {'OK', f[3] or ''}
