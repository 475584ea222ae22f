-- Removes the tombstone of a deleted partition, unless a later topic of the same name uses the key or has left its own.
-- KEYS: 1 leader
-- ARGV: 1 topic id
local f = redis.call('HMGET', KEYS[1], 'topic', 'deleted', 'assigned')
if f[1] or f[2] ~= ARGV[1] then return 0 end
local assignedTopic = string.match(f[3] or '', '%x*$') -- a later topic may have its leader epoch already
if assignedTopic > ARGV[1] then return redis.call('HDEL', KEYS[1], 'deleted', 'floor') end
return redis.call('DEL', KEYS[1])
