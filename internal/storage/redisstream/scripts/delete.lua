-- Deletes a partition. It also deletes the keys of an earlier topic of the same name whose own deletion has not run
-- yet, since they would block the next topic forever. The leader hash stays as a tombstone until RemoveTombstone.
-- Its floor is above every id that the last owner may still send, so no delayed append lands in a re-created topic.
-- If there are many sealed segments, the caller first deletes them in steps.
-- KEYS: 1 stream  2 leader  3 state of the token  4 epochs  5 segments  6 to 9 the partition's other keys
--       10... the stream and the time index of each sealed segment
-- ARGV: 1 token read from the leader hash ('' = none)
--       2 topic id
--       3 number of the open segment
--       4 the stream's last generated id, read after the token ('' = no stream)
--       5... for a partial step, the numbers of the sealed segments to delete; nothing else is deleted then
-- Returns {'OK'}
--         {'MORE'} after a partial step
--         {'OTHER', topic id} if the keys or the tombstone belong to a later topic, so there is nothing to do
--         {'STALE', token} if a fence or a roll happened since the caller's read, so KEYS may be incomplete
local f = redis.call('HMGET', KEYS[2], 'owner', 'token', 'topic', 'floor', 'deleted', 'assigned')
if f[3] and f[3] > ARGV[2] then return {'OTHER', f[3]} end
if f[5] and ARGV[2] < f[5] then return {'OTHER', f[5]} end -- a delayed deletion of an earlier topic
if (f[2] or '') ~= ARGV[1] or (redis.call('HGET', KEYS[5], 'open') or '0') ~= ARGV[3] then
  return {'STALE', f[2] or ''}
end
if ARGV[5] then
  for k = 10, #KEYS do redis.call('UNLINK', KEYS[k]) end
  for k = 5, #ARGV do redis.call('HDEL', KEYS[5], 's:' .. ARGV[k]) end
  return {'MORE'}
end
local floor = math.max(tonumber(redis.call('HGET', KEYS[3], 'exp') or '0'), tonumber(f[4] or '0'))
local newer = redis.call('XREVRANGE', KEYS[1], '+', ARGV[4] == '' and '-' or '(' .. ARGV[4], 'COUNT', 1)[1]
for _, id in ipairs({ARGV[4], newer and newer[1]}) do
  floor = math.max(floor, tonumber(string.match(id, '(%d+)-') or '0'))
end
redis.call('UNLINK', KEYS[1], KEYS[3], KEYS[4])
for k = 5, #KEYS do redis.call('UNLINK', KEYS[k]) end
redis.call('HDEL', KEYS[2], 'owner', 'token', 'topic', 'epoch', 'gap')
local assignedTopic = string.match(f[6] or '', '%x*$') -- a later topic may have its leader epoch already
if assignedTopic <= ARGV[2] then redis.call('HDEL', KEYS[2], 'assigned') end
redis.call('HSET', KEYS[2], 'deleted', ARGV[2], 'floor', string.format('%.0f', floor))
return {'OK'}
