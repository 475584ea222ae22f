-- Drops a sealed segment and its time index, if it lies below the log start or below the tiered end. Redis frees the
-- memory in the background. Runs after guard.lua.
-- KEYS: 4 the segment's stream  5 its time index
-- ARGV: 3 its number  4 its last offset  5 the offset after that
-- Returns {'OK'}, {'AGAIN'}, {'GONE'} (already dropped) or {'KEPT'} (its last offset differs, or its records are still
-- needed).
local field = 's:' .. ARGV[3]
local text = redis.call('HGET', KEYS[2], field)
if text then
  local last = string.match(text, '^%S+ %d+ (%d+)')
  if last ~= ARGV[4] then return {'KEPT'} end
  if not after(start, last) then
    local remote = redis.call('HMGET', KEYS[2], 'tiered', 'local')
    if not after(remote[1] or '0', last) then return {'KEPT'} end
    -- The local start rises in a transaction of its own. Nothing can undo the UNLINK of a torn one, so readers must
    -- already use the table.
    if after(ARGV[5], remote[2] or '0') then
      redis.call('HSET', KEYS[2], 'local', ARGV[5])
      return {'AGAIN'}
    end
  end
  redis.call('HDEL', KEYS[2], field, 'dense:' .. ARGV[3], 'holes:' .. ARGV[3])
end
redis.call('UNLINK', KEYS[4], KEYS[5])
return {text and 'OK' or 'GONE'}
