-- Records a loss, also on a full Redis. KEYS: korvet:storage:losses
-- ARGV: 1 id  2 JSON of the loss
-- Returns {'OK'}.
redis.call('HDEL', KEYS[1], ':') -- after this write a full Redis accepts the next one
redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
return {'OK'}
