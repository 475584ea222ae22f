-- Changes fields of a hash that has the expected revision, also with Redis full. KEYS: the hash
-- ARGV: 1 expected revision ('' = none), then field, value, ... An empty value deletes its field.
-- Returns 1, or 0 if the revision differs.
if (redis.call('HGET', KEYS[1], ':rev') or '') ~= ARGV[1] then return 0 end
redis.call('HDEL', KEYS[1], ':') -- after this write a full Redis accepts the next ones
for i = 2, #ARGV, 2 do
  if ARGV[i + 1] == '' then
    redis.call('HDEL', KEYS[1], ARGV[i])
  else
    redis.call('HSET', KEYS[1], ARGV[i], ARGV[i + 1])
  end
end
return 1
