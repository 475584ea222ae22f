-- Raises the replication counter on a full Redis, so that the append that filled it can still be acknowledged.
-- KEYS: 1 counter
local position = redis.call('GET', KEYS[1]) or 0
redis.call('DEL', KEYS[1]) -- after this write a full Redis accepts the next one
redis.call('SET', KEYS[1], position)
return redis.call('INCR', KEYS[1])
