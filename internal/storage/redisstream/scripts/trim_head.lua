-- Runs one bounded step of trimming a stream below the log start or local start. It removes whole nodes without reading
-- their entries, or trims exactly once the caller knows that few entries are left. Runs after guard.lua.
-- KEYS: 4 stream
-- ARGV: 3 start from which the id was derived
--       4 id of the first entry to keep
--       5 maximum entries to remove ('' = all below the id)
-- Returns {'OK', entries removed} or {'KEPT'} (both starts are lower).
if after(ARGV[3], start) and after(ARGV[3], redis.call('HGET', KEYS[2], 'local') or '0') then return {'KEPT'} end
if ARGV[5] == '' then return {'OK', redis.call('XTRIM', KEYS[4], 'MINID', ARGV[4])} end
return {'OK', redis.call('XTRIM', KEYS[4], 'MINID', '~', ARGV[4], 'LIMIT', ARGV[5])}
