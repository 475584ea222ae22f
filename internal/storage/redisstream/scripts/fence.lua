-- Fences a partition: raises its floor, so that Redis rejects every append sent earlier, and grants a lease under a new
-- token. It runs on creation and takeover, on every new connection, and after an append of unknown outcome.
-- It uses the definitions of next_epoch.lua.
--
-- The caller first reads the token, the open segment's number and the log start, so that it can declare every key. The
-- script returns STALE if they have changed. The caller also reads the stream's last id, because XINFO returns two
-- whole entries: with records of 1 MB it takes 4 to 13 ms in a script, and 0.2 ms outside.
--
-- KEYS: 1 stream  2 leader  3 state of the old token  4 state of the new token  5 epochs  6 segments
--       7 stream of the last sealed segment
-- ARGV: 1 owner (broker id / boot id)
--       2 old token, read from the leader hash ('' = none)
--       3 new token
--       4 topic id (UUIDv7 in hex, so a re-created topic compares greater)
--       5 lease duration in ms
--       6 largest append time that this process has ever sent for this partition
--       7 lower bound of the log's last sequence (end offset - 1, modulo 2^64)
--       8 '1' = Redis's identity changed, so start a new leader epoch even for the same owner
--       9 '1' = do not wait for the old owner's lease (the floor is still raised above it)
--      10 current time in ms ('' = use TIME)
--      11 number of the open segment ('' = none yet)
--      12, 13 first and last id of this owner's append of unknown outcome ('' = none)
--      14 log start ('' = none yet)
--      15 the stream's last generated id, read after the token ('' = no stream)
--      16 the remote tier's end offset, if the log is a strict prefix of the remote tier's ('' = it is not)
--      17 the offset before that
--      18 minimum for a new leader epoch
--      19 layout marks, separated by spaces
--      20 minimum log start, from the table
--      21 the last sequence that has been acknowledged or served, and must not be given to another record
--      22 '1' = the caller will append the records up to it again, so the log's end stays below it
--      23 the offset of this owner's last DeleteRecords, as far as it applies to the log
--      24 the assignee that stands for this owner on this server
--      25 minimum for a new leader epoch that has not been assigned yet
--      26 '1' = Redis may have forgotten an earlier leader, so the first epoch must not be 0
--      27... the leader epochs of the offsets that the log lacks, as pairs of epoch and preceding sequence
-- Returns {'OK', floor, last sequence, expiry, same owner, now, leader epoch, last id found, mismatch,
--          landed, restored, last sequence before any offsets were skipped}
--           mismatch: 1 = the stream did not end at the id recorded in the state hash
--           landed: 1 = the append of unknown outcome is in the log, 0 = none of it is or ever will be
--           restored: 1 = the log now continues at the remote tier's end
--         {'HELD', owner, expiry, now} if another owner's lease is running
--         {'SUPERSEDED', owner} if the owner is a newer process with the same broker id
--         {'STALE'} if the caller must read again
--         {'DELETED'} if this topic was deleted
--         {'UNFINISHED', topic id} if an earlier topic of this name must be deleted first
local BEFORE_FIRST = '18446744073709551615' -- the sequence before offset 0

local function after(a, b) -- is sequence a above b? They are strings, because doubles are exact only up to 2^53.
  if a == b or a == BEFORE_FIRST then return false end
  if b == BEFORE_FIRST then return true end
  if #a ~= #b then return #a > #b end
  return a > b
end

local function decimal(n) return string.format('%.0f', n) end

local now = tonumber(ARGV[10])
if not now then
  local t = redis.call('TIME')
  now = t[1] * 1000 + math.floor(t[2] / 1000)
end
local lease = tonumber(ARGV[5])
local f = redis.call('HMGET', KEYS[2], 'owner', 'token', 'topic', 'deleted', 'floor', 'epoch', 'closed', 'assigned',
  'gap')
local owner, token, topic, deleted, tombstone, epoch = f[1], f[2] or '', f[3], f[4], f[5], f[6]
if (deleted and ARGV[4] <= deleted) or (topic and ARGV[4] < topic) then return {'DELETED'} end
if topic and ARGV[4] > topic then return {'UNFINISHED', topic} end
local r = redis.call('HMGET', KEYS[6], 'open', 'start', 'sealed')
if token ~= ARGV[2] or (r[1] or '') ~= ARGV[11] or (r[2] or '') ~= ARGV[14] then return {'STALE'} end

local sameOwner = owner == ARGV[1]
if owner and not sameOwner then -- boot ids are UUIDv7: a newer process compares greater, and wins even without a lease
  local id, boot = string.match(owner, '^([^/]+)/(.+)$')
  local callerId, callerBoot = string.match(ARGV[1], '^([^/]+)/(.+)$')
  if id and id == callerId and boot > callerBoot then return {'SUPERSEDED', owner} end
end
-- A full Redis refuses a script's first write if that can take memory, but none after it. Fencing must work even then,
-- because only a fence can determine whether an unanswered append landed. This HDEL deletes nothing: it is only there to
-- be the first write.
redis.call('HDEL', KEYS[2], ':')
local s = redis.call('HMGET', KEYS[3], 'exp', 'last') -- lease expiry and last recorded id
local exp, recorded = tonumber(s[1] or '0'), s[2]
if owner and not s[1] then -- the state hash was removed, so assume a full lease
  exp = now + lease
  redis.call('HSET', KEYS[3], 'exp', decimal(exp))
end
if owner and not sameOwner and exp > now and ARGV[9] ~= '1' then
  return {'HELD', owner, decimal(exp), decimal(now)}
end

local found, ms, seq = '', 0, ARGV[7]
if redis.call('EXISTS', KEYS[1]) == 1 then
  if ARGV[15] == '' then return {'STALE'} end
  -- The old token's owner or a foreign client may have appended since the caller's read.
  local newer = redis.call('XREVRANGE', KEYS[1], '+', '(' .. ARGV[15], 'COUNT', 1)[1]
  found = newer and newer[1] or ARGV[15]
  if found ~= '0-0' then -- 0-0: XGROUP CREATE made the stream, and nothing was ever written to it
    ms, seq = string.match(found, '(%d+)-(%d+)')
    ms = tonumber(ms)
  end
else
  redis.call('XGROUP', 'CREATE', KEYS[1], 'x', '0', 'MKSTREAM')
  redis.call('XGROUP', 'DESTROY', KEYS[1], 'x')
end
if after(ARGV[7], seq) then seq = ARGV[7] end
-- If Redis lost the end of the log and the remote tier has it, new records go after the remote tier's end. The caller
-- compared the epochs after reading the token. There has been no fence since, so no other leader has appended.
local restored = ARGV[16] ~= '' and after(ARGV[17], seq)
if restored then seq = ARGV[17] end
-- If close_lease.lua raised the floor and nothing was appended since, the different id is no mismatch.
if recorded and found == f[7] and string.match(recorded, '-%d+') == string.match(found, '-%d+') then
  found = recorded
end
local mismatch, highestStored = 0, ''
-- After a foreign XADD, a DEL or an eviction, keep offsets rising and report the mismatch. highestStored becomes the
-- highest sequence among the newest entries that really exist.
if recorded and recorded ~= found then
  mismatch = 1
  local recordedMs, recordedSeq = string.match(recorded, '(%d+)-(%d+)')
  ms = math.max(ms, tonumber(recordedMs))
  if after(recordedSeq, seq) then seq = recordedSeq end
  for _, stream in ipairs({KEYS[1], KEYS[7]}) do
    local to, count, size = '+', 0, 0
    repeat -- one entry at a time, since they may be large
      local e = redis.call('XREVRANGE', stream, to, '-', 'COUNT', 1)[1]
      if e then
        local eseq = string.match(e[1], '-(%d+)')
        if highestStored == '' or after(eseq, highestStored) then highestStored = eseq end
        for _, field in ipairs(e[2]) do size = size + #field end
        to, count = '(' .. e[1], count + 1
      end
    until not e or count == 256 or size > 131072
  end
end

-- Determine whether the append of unknown outcome landed. After this script it no longer can. It landed if its first
-- and last entry exist. If they were trimmed or dropped since, the log start, the local start and the log end stand in
-- for them. A partial append, which only a foreign entry can cause, is removed. No consumer has seen it, because it is
-- above the high watermark.
local landed = 0
if ARGV[12] ~= '' then
  local sent, starts = string.match(ARGV[12], '-(%d+)'), redis.call('HMGET', KEYS[6], 'start', 'local')
  local first = after(starts[1] or '0', sent) or after(starts[2] or '0', sent)
  local last = recorded == ARGV[13] and recorded == found
  local streams = {KEYS[1]}
  -- Touch the sealed segment only if the append may be in it.
  if r[3] and not after(string.match(ARGV[12], '-(%d+)'), r[3]) then streams[2] = KEYS[7] end
  for _, stream in ipairs(streams) do -- skip the entries in between, which may be many or large
    first = first or #redis.call('XRANGE', stream, ARGV[12], ARGV[12]) > 0
    last = last or ARGV[12] == ARGV[13] and first or #redis.call('XRANGE', stream, ARGV[13], ARGV[13]) > 0
  end
  if first and last then
    landed = 1
  elseif sameOwner then
    for _, stream in ipairs(streams) do
      for _, e in ipairs(redis.call('XRANGE', stream, ARGV[12], ARGV[13])) do redis.call('XDEL', stream, e[1]) end
    end
  end
end

-- Appends must be above the floor, so it covers every append time that any earlier leader may still send.
local floor = math.max(ms, tonumber(ARGV[6]) + 1, (owner and not sameOwner) and exp or 0, tonumber(tombstone or '0'))
-- If Redis lost records that only a broker knows, the new leader epoch starts after them.
local foundSeq, short = seq, after(ARGV[21], seq)
if short and ARGV[22] ~= '1' then seq = ARGV[21] end
local id = decimal(floor) .. '-' .. seq
-- These fields are for the sweep after a restart of Redis (docs/adr/torn-writes.md). With 'fencing', it finds the state
-- if this script is torn. An empty 'gap' asks for the ids that this fence skips, among which a torn append would appear.
local notes = {'fencing', ARGV[3]}
if f[9] == '' and recorded then notes = {'fencing', ARGV[3], 'gap', recorded .. ' ' .. id} end
redis.call('HSET', KEYS[2], unpack(notes))
-- These two commands are the fence. After XSETID, Redis rejects the XADDs of every earlier term, because their ids are
-- too low. After RENAME, the state that such a late append writes goes to a key that nobody reads.
redis.call('XSETID', KEYS[1], id)
if redis.call('EXISTS', KEYS[3]) == 1 then redis.call('RENAME', KEYS[3], KEYS[4]) end
local expiry = math.max(now, floor) + lease
if sameOwner then expiry = math.max(expiry, exp) end
-- Readers of a partition that may have transactions trust only a state hash with the field 'fenced'.
redis.call('HSET', KEYS[4], 'exp', decimal(expiry), 'last', id, unpack(ARGV[19] ~= '' and {'fenced', 1} or {}))
-- The state hash may describe records between the stream's real end and the new end. Mark those offsets as void, so
-- that the next leader discards the producer state for them.
if mismatch == 1 then redis.call('HSET', KEYS[4], 'void:' .. foundSeq, highestStored) end

if restored then
  -- The table ends below the lost last stable offset, so the transactions that are open here have ended.
  if redis.call('HEXISTS', KEYS[4], 'stable') == 1 then
    redis.call('HSET', KEYS[4], 'stable', ARGV[16], 'decided', ARGV[16])
  end
  redis.call('HSET', KEYS[6], 'topic', ARGV[4], 'tiered', ARGV[16], 'local', ARGV[16])
end
if restored or short then
  for k = 27, #ARGV, 2 do redis.call('HSET', KEYS[5], ARGV[k], ARGV[k + 1]) end
end
if seq ~= foundSeq then -- without an open transaction, the last stable offset follows the end
  local stable = redis.call('HGET', KEYS[4], 'stable')
  if stable and after(stable, foundSeq) then redis.call('HSET', KEYS[4], 'stable', decimal(seq + 1)) end
end
if after(ARGV[20], r[2] or '0') then -- Redis lost a trim
  redis.call('HSET', KEYS[6], 'topic', ARGV[4], 'start', ARGV[20])
end
if ARGV[23] ~= '0' and after(ARGV[23], redis.call('HGET', KEYS[6], 'trimmed') or '0') then
  redis.call('HSET', KEYS[6], 'topic', ARGV[4], 'trimmed', ARGV[23])
end
-- Lost records are restored or skipped under a new leader epoch, unless an earlier fence has already begun one for them.
local reserving = short and (not epoch or redis.call('HGET', KEYS[5], epoch) ~= ARGV[21])
local assignment = f[8]
local epochs = parseEpochs(epoch, assignment, ARGV[4])
local newEpoch = ARGV[8] == '1' or restored or reserving or awaitsFence(epochs, ARGV[24])
local firstLeader = not epoch and not epochs.assignee and ARGV[26] ~= '1'
if epoch and sameOwner and not newEpoch then -- an epoch that is assigned to the next leader stays assigned
  epoch = epochs.fenced
elseif firstLeader and not newEpoch then
  epoch = 0
else
  epoch = nextEpoch(epochs, ARGV[24], tonumber(ARGV[18]), tonumber(ARGV[25]), now)
end
if epoch >= epochs.assigned then assignment = formatAssignment(epoch, ARGV[24], ARGV[4]) end
for mark in string.gmatch(ARGV[19], '%S+') do -- the value is above every log start, so no version prunes the mark
  redis.call('HSET', KEYS[5], mark, '18446744073709551614')
end
redis.call('HSETNX', KEYS[5], decimal(epoch), short and ARGV[21] or seq) -- this epoch starts after that sequence
redis.call('HSET', KEYS[2], 'owner', ARGV[1], 'token', ARGV[3], 'topic', ARGV[4], 'epoch', decimal(epoch),
  'assigned', assignment)
redis.call('HDEL', KEYS[2], 'floor', 'closed', 'fencing')
redis.call('PERSIST', KEYS[2]) -- version 0.2.0 gives tombstones a TTL, which must not expire the new leader hash
return {
  'OK', decimal(floor), seq, decimal(expiry), sameOwner and 1 or 0, decimal(now), decimal(epoch), found, mismatch,
  landed, restored and 1 or 0, foundSeq,
}
