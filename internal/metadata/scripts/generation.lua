-- Gives an installation's marker a generation: Redis's time in microseconds. KEYS: korvet:meta
-- ARGV: 1 '' = only if it has none, 'recovery' or 'restore' = always a new one
-- Returns {cluster id, generation, '1' if the shards have markers}, all empty without a marker.
local f = redis.call('HMGET', KEYS[1], 'cluster_id', 'generation', 'shard_markers')
if f[1] and (not f[2] or ARGV[1] ~= '') then
  local t = redis.call('TIME')
  f[2], f[3] = string.format('%.0f', math.max(t[1] * 1000000 + t[2], (tonumber(f[2]) or 0) + 1)), false
  redis.call('HDEL', KEYS[1], 'shard_markers') -- after this write a full Redis accepts the next one
  redis.call('HSET', KEYS[1], 'generation', f[2])
  if ARGV[1] == 'recovery' then redis.call('HSET', KEYS[1], 'recovered', '1') end
end
return {f[1] or '', f[2] or '', f[3] or ''}
