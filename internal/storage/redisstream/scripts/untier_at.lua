-- Stops untier.lua if more records have left Redis than the caller knows of. Runs after guard.lua.
-- ARGV: the last one is the local start that the caller has read
if after(redis.call('HGET', KEYS[2], 'local') or '0', table.remove(ARGV)) then return {'OK', start} end
