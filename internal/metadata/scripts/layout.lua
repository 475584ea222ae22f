-- Claims the namespace unless it has an owner, and returns its marker. KEYS: korvet:meta
-- ARGV: 1 storage format  2 cluster id  3 created by  4 mode
-- Mode '1' marks a recovery as begun, which keeps brokers from starting. Mode 'raise' raises this cluster's format.
-- Mode 'new' means that an empty namespace becomes a new cluster, and does not continue an earlier one.
-- Returns {format, cluster id, '1' during a recovery}. Missing fields are '', as in a hash that korvet did not write.
if redis.call('EXISTS', KEYS[1]) == 0 then
  redis.call('HDEL', KEYS[1], ':') -- after this write a full Redis accepts the next one
  redis.call('HSET', KEYS[1], 'format', ARGV[1], 'cluster_id', ARGV[2], 'created_by', ARGV[3])
  if ARGV[4] == 'new' then
    redis.call('HSET', KEYS[1], 'always_served', '2') -- servesBuckets
  end
end
local f = redis.call('HMGET', KEYS[1], 'format', 'cluster_id', 'recovering')
if ARGV[4] == '1' and f[1] and f[2] and not f[3] then
  redis.call('HSET', KEYS[1], 'recovering', '1')
  f[3] = '1'
end
if ARGV[4] == 'raise' and f[2] == ARGV[2] and (tonumber(f[1]) or math.huge) < tonumber(ARGV[1]) then
  redis.call('HDEL', KEYS[1], ':')
  redis.call('HSET', KEYS[1], 'format', ARGV[1])
  f[1] = ARGV[1]
end
return {f[1] or '', f[2] or '', f[3] or ''}
