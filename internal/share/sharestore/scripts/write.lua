-- Stores a share group's state in a partition, unless a later version is stored already.
-- KEYS: 1 shares  2 leader
-- ARGV: 1 topic id  2 owner  3 leader epoch  4 group  5 claim  6 version  7 state
-- Returns {'OK'}, or {'STALE'} if the leader epoch has ended or the state was claimed, reset or deleted since.
local leader = redis.call('HMGET', KEYS[2], 'topic', 'owner', 'epoch')
if leader[1] ~= ARGV[1] or leader[2] ~= ARGV[2] or leader[3] ~= ARGV[3] then return {'STALE'} end
local claim, version = string.match(redis.call('HGET', KEYS[1], 'c:' .. ARGV[4]) or '', '^(%S+) (%d+)$')
if claim ~= ARGV[5] then return {'STALE'} end
if tonumber(version) > tonumber(ARGV[6]) then return {'OK'} end
redis.call('HDEL', KEYS[1], ':') -- a full Redis refuses HSET only as a script's first write
redis.call('HSET', KEYS[1], 'c:' .. ARGV[4], ARGV[5] .. ' ' .. ARGV[6], 's:' .. ARGV[4], ARGV[7])
return {'OK'}
