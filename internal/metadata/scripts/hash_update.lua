-- Changes fields of a cached hash, all or none. KEYS: the hash
-- ARGV: 1 stamp, then for each field: name, expected value, new value. '' stands for an absent field.
-- Returns {'OK', previous revision, new revision}, or {'CONFLICT', ''} if a field does not have the expected value.
-- HDEL comes first because a full Redis accepts HSET only after a write, and revoking access must work then.
redis.call('HDEL', KEYS[1], ':')
for i = 2, #ARGV, 3 do
  if (redis.call('HGET', KEYS[1], ARGV[i]) or '') ~= ARGV[i + 1] then return {'CONFLICT', ''} end
end
for i = 2, #ARGV, 3 do
  if ARGV[i + 2] == '' then
    redis.call('HDEL', KEYS[1], ARGV[i])
  else
    redis.call('HSET', KEYS[1], ARGV[i], ARGV[i + 2])
  end
end
return {'OK', revise(KEYS[1], ARGV[1])}
