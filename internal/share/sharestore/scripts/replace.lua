-- Replaces or deletes a share group's state in a partition, and ends the leader's claim to it.
-- KEYS: 1 shares  2 leader
-- ARGV: 1 topic id  2 group  3 state ('' = delete)  4 if given, any state but this one is kept ('' = none)
-- Returns {'OK'}, or {'STALE'} if the partition's keys belong to another topic of that name, or the topic was deleted.
local leader = redis.call('HMGET', KEYS[2], 'topic', 'deleted')
if (leader[1] and leader[1] ~= ARGV[1]) or (leader[2] and leader[2] >= ARGV[1]) then
  return {ARGV[3] == '' and 'OK' or 'STALE'}
end
if redis.call('HGET', KEYS[1], 'topic') ~= ARGV[1] then redis.call('UNLINK', KEYS[1]) end
if ARGV[4] and (redis.call('HGET', KEYS[1], 's:' .. ARGV[2]) or '') ~= ARGV[4] then return {'OK'} end
redis.call('HDEL', KEYS[1], 'c:' .. ARGV[2], 's:' .. ARGV[2])
if ARGV[3] ~= '' then
  redis.call('HSET', KEYS[1], 'topic', ARGV[1], 's:' .. ARGV[2], ARGV[3])
elseif redis.call('HLEN', KEYS[1]) == 1 then
  redis.call('UNLINK', KEYS[1])
end
return {'OK'}
