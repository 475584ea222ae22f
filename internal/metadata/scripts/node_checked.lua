-- Removes 'redis_run' from a dead broker's registration, also on a full Redis. KEYS: korvet:broker:nodes
-- ARGV: 1 broker id  2 time of its last heartbeat
-- Returns {'OK'}.
local node = cjson.decode(redis.call('HGET', KEYS[1], ARGV[1]) or '{}')
if node.seen == tonumber(ARGV[2]) then
  node.redis_run = nil
  redis.call('HDEL', KEYS[1], ':') -- after this write a full Redis accepts the next one
  redis.call('HSET', KEYS[1], ARGV[1], cjson.encode(node))
end
return {'OK'}
