-- Records which run of the server was swept, also on a full Redis.
-- KEYS: 1 the mark
-- ARGV: 1 run id, or any other text for a sweep that has only begun
redis.call('DEL', KEYS[1]) -- after this write a full Redis accepts the next one
redis.call('SET', KEYS[1], ARGV[1])
