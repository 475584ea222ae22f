-- Stores the number of a primary's replicas, also on a full Redis.
-- KEYS: 1 count
-- ARGV: 1 value
redis.call('DEL', KEYS[1]) -- after this write a full Redis accepts the next one
return redis.call('SET', KEYS[1], ARGV[1])
