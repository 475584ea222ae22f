-- Returns the leader epoch in which an owner serves a partition, and assigns one if it has none. It grants no lease, so
-- any broker may run it, and repeat it. It uses the definitions of next_epoch.lua.
-- KEYS: 1 leader
-- ARGV: 1 topic id  2 owner  3 assignee  4 minimum epoch  5 minimum for a newly assigned epoch  6 current time in ms
-- Returns the epoch, or -1 if the topic has been deleted.
local f = redis.call('HMGET', KEYS[1], 'topic', 'deleted', 'owner', 'epoch', 'assigned')
local topic, deleted, owner = f[1] or '', f[2] or '', f[3]
local assignedTopic = string.match(f[5] or '', '%x*$')
if ARGV[1] <= deleted or ARGV[1] < topic or ARGV[1] < assignedTopic then return -1 end

local fenced = topic == ARGV[1] and f[4] -- an earlier topic of this name may still await its deletion
local epochs = parseEpochs(fenced, f[5], ARGV[1])
local minimum = tonumber(ARGV[4])
local begun = owner == ARGV[2] and epochs.assignee == ARGV[3] and epochs.assigned == epochs.fenced
if begun and epochs.fenced >= minimum then return epochs.fenced end

local epoch = nextEpoch(epochs, ARGV[3], minimum, tonumber(ARGV[5]), tonumber(ARGV[6]))
redis.call('HDEL', KEYS[1], ':') -- after this write a full Redis accepts the next one
redis.call('HSET', KEYS[1], 'assigned', formatAssignment(epoch, ARGV[3], ARGV[1]))
return epoch
