-- Stores why copies fail. The script works with Redis full, because its first write is an HDEL.
-- KEYS: 1 the hash of failures
-- ARGV: pairs of a topic id and its failure; '' removes the failure
redis.call('HDEL', KEYS[1], 'never')
for i = 1, #ARGV, 2 do
  if ARGV[i + 1] == '' then
    redis.call('HDEL', KEYS[1], ARGV[i])
  else
    redis.call('HSET', KEYS[1], ARGV[i], ARGV[i + 1])
  end
end
return 'OK'
