-- Issues the next schema id of the current block. KEYS: korvet:schemas:ids
-- ARGV: 1 identity of this Redis server  2 highest id in use  3 first id of a new block, or 0  4 the end of that block
-- Returns {id}, or {0, end of the last block} if the caller must bring a new block.
-- A block that another server recorded is abandoned, because the ids issued from it may not have been replicated.
local f = redis.call('HMGET', KEYS[1], 'server', 'next', 'limit')
local used, first = tonumber(ARGV[2]), tonumber(ARGV[3])
local id, limit = math.max(tonumber(f[2]) or 1, used + 1), tonumber(f[3]) or 0
if f[1] ~= ARGV[1] or id >= limit then
  if first <= used or first < limit then return {0, limit} end
  id, limit = first, tonumber(ARGV[4])
end
redis.call('HSET', KEYS[1], 'server', ARGV[1], 'next', string.format('%d', id + 1), 'limit', string.format('%d', limit))
return {id}
