-- Replaces tables' entries, unless they have changed since they were read. KEYS: korvet:storage:tables
-- ARGV: 1 new revision (random)  2... field, expected JSON, new JSON, ...
-- This must work on a full Redis. Redis then accepts HSET only after the script has written, hence the HDEL that
-- deletes nothing.
redis.call('HDEL', KEYS[1], ':')
for i = 2, #ARGV, 3 do
  if redis.call('HGET', KEYS[1], ARGV[i]) == ARGV[i + 1] then
    redis.call('HSET', KEYS[1], ARGV[i], ARGV[i + 2], ':rev', ARGV[1])
  end
end
return 1
