-- Replaces one resource's settings, if they have the expected value. KEYS: korvet:configs
-- ARGV: 1 resource  2 expected JSON ('' = none)  3 new JSON ('' = remove)  4 stamp
-- Returns {'OK', previous revision, new revision} or {'CONFLICT', current JSON or ''}.
-- This must work on a full Redis, because shortening retention frees memory. Redis then accepts HSET only after the
-- script has written, hence the HDEL that deletes nothing.
redis.call('HDEL', KEYS[1], ':')
local current = redis.call('HGET', KEYS[1], ARGV[1]) or ''
if current ~= ARGV[2] then return {'CONFLICT', current} end
if ARGV[3] == '' then redis.call('HDEL', KEYS[1], ARGV[1]) else redis.call('HSET', KEYS[1], ARGV[1], ARGV[3]) end
return {'OK', revise(KEYS[1], ARGV[4])}
