-- Notes that a broker is stopping, also on a full Redis. KEYS: korvet:storage:stops
-- ARGV: 1 broker id  2 boot id (UUIDv7 as text: later ones compare greater)
-- Returns {'OK'}.
if ARGV[2] > (redis.call('HGET', KEYS[1], ARGV[1]) or '') then
  redis.call('HDEL', KEYS[1], ':') -- after this write a full Redis accepts the next one
  redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
end
return {'OK'}
