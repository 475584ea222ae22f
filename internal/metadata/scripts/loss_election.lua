-- Records the possible loss of an election once, so that it does not return after it was acknowledged. It also works on
-- a full Redis. KEYS: korvet:storage:losses, korvet:storage:losses:epoch
-- ARGV: 1 id  2 JSON of the loss  3 epoch
-- Returns {'OK'}.
if tonumber(redis.call('GET', KEYS[2]) or 0) < tonumber(ARGV[3]) then
  redis.call('DEL', KEYS[2]) -- after this write a full Redis accepts the next ones
  redis.call('SET', KEYS[2], ARGV[3])
  redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
elseif cjson.decode(ARGV[2]).since_ms and redis.call('HEXISTS', KEYS[1], ARGV[1]) == 1 then
  local stored = cjson.decode(redis.call('HGET', KEYS[1], ARGV[1]))
  stored.since_ms = stored.since_ms or cjson.decode(ARGV[2]).since_ms
  redis.call('HDEL', KEYS[1], ':')
  redis.call('HSET', KEYS[1], ARGV[1], cjson.encode(stored))
end
return {'OK'}
