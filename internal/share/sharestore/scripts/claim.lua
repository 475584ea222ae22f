-- Claims a share group's state in a partition for the partition's leader. Earlier claims can then no longer write it.
-- KEYS: 1 shares  2 leader
-- ARGV: 1 topic id  2 owner  3 leader epoch  4 group  5 claim  6 '1' = claim even if there is no state
-- Returns {'OK', state or ''}, {'NONE'} if there is no state, or {'STALE'} if the caller does not lead in that epoch.
local leader = redis.call('HMGET', KEYS[2], 'topic', 'owner', 'epoch')
if leader[1] ~= ARGV[1] or leader[2] ~= ARGV[2] or leader[3] ~= ARGV[3] then return {'STALE'} end
local f = redis.call('HMGET', KEYS[1], 'topic', 's:' .. ARGV[4])
local state = f[1] == ARGV[1] and f[2]
if not state and ARGV[6] ~= '1' then return {'NONE'} end
-- A full Redis refuses HSET only as a script's first write.
if f[1] == ARGV[1] then redis.call('HDEL', KEYS[1], ':') else redis.call('UNLINK', KEYS[1]) end
redis.call('HSET', KEYS[1], 'topic', ARGV[1], 'c:' .. ARGV[4], ARGV[5] .. ' 0')
return {'OK', state or ''}
