-- Repairs and protects one partition, once in each run of the server. It uses the definitions of copy.lua.
-- KEYS: 1 stream  2 leader  3 segments  4 epochs  5 state of the token  6 state of the token in the field 'fencing'
--       7 abort index  8 the open segment's name once it is sealed  9 compaction's copy  10 a spare key
--       11 the copy of stream.lua  12... the sealed segments that may hold entries of a torn append
-- ARGV: 1 run id  2 token  3 number of the open segment  4 '1' = protect, otherwise only repair
--       5 number of the first stream that stream.lua must copy ('' = none)
-- Returns {entries removed, 1 if records may be lost, last recorded id}.
local stream, leader, registry, epochs, state, fencedState, aborts, sealed, compacted, spare, streamCopy = unpack(KEYS)
local f = redis.call('HMGET', leader, 'swept', 'token', 'fencing', 'gap', 'closed', 'copying')
local swept, token, fencing, gap, closed, copying = f[1], f[2] or '', f[3], f[4] or '', f[5] or '0-0', f[6]
local r = redis.call('HMGET', registry, 'open', 'restructuring')
local open, restructuring = r[1] or '0', r[2] or ''

local inUse = token ~= ARGV[2] or open ~= ARGV[3] -- so another process has finished the sweep
local protect = ARGV[4] == '1'
if swept == ARGV[1] and copying and not protect then -- A rewrite has ended after the process that waited for it.
  redis.call('HDEL', leader, 'copying')
  redis.call('UNLINK', streamCopy)
end
if swept == ARGV[1] or inUse then return {0, 0, ''} end
redis.call('HDEL', leader, 'gap', 'fencing', 'copying', 'swept') -- after this write a full Redis accepts the next ones

local function split(id) return string.match(id, '(%d+)-(%d+)') end

-- removeAppend removes the entries of one append from between two ids, and returns their append time, if there are any.
-- Foreign entries stay.
local ours = {value = true, key = true, headers = true, timestamp = true, batch = true, ref = true, control = true}
local removed = 0
local function removeAppend(from, to)
  local _, lastSeq = split(from)
  local appendMs
  for _, key in ipairs({stream, unpack(KEYS, 12)}) do
    for id, fields in entries(key, from, to) do
      local ms, seq = split(id)
      if not ours[fields[1]] or not after(seq, lastSeq) or ms ~= (appendMs or ms) then break end
      appendMs = ms
      removed = removed + redis.call('XDEL', key, id)
    end
  end
  return appendMs
end

-- Repair. Redis has applied half of a fence, a roll or a restructuring only if no sweep followed the crash.
if fencing and fencing ~= token and exists(fencedState) then redis.call('RENAME', fencedState, state) end
local damaged = copying or string.find(restructuring, 'begun')
if damaged and restructuring == open .. ' ' .. open .. ' begun' and exists(compacted) then
  redis.call('RENAMENX', compacted, stream)
end
if exists(sealed) and redis.call('XLEN', stream) == 0 then redis.call('RENAME', sealed, stream) end

-- No write can undo a torn append in advance, because its ids are unknown. Its entries lie in the gap that the first
-- fence after the crash has skipped, or at the end of the log if there has been no fence.
if gap ~= '' then removeAppend(string.match(gap, '(%S+) (%S+)')) end
local recorded, expiry = unpack(redis.call('HMGET', state, 'last', 'exp'))
local _, lastSeq = split(recorded or '')
local tornMs = recorded and expiry and removeAppend(recorded, expiry)
if tornMs and exists(stream) then -- The last id's sequence is the log's end. Its time cannot go back.
  local floor = string.format('%.0f-%s', math.max(tornMs + 1, (split(closed))), lastSeq)
  redis.pcall('XSETID', stream, floor) -- It fails after a foreign entry, which the next fence reports.
  redis.call('HSET', leader, 'closed', floor)
end

-- The copy of the abort index leaves out the aborts of removed markers.
if protect or tornMs then
  remove(spare)
  for id, fields in entries(aborts, '0-0', '+') do
    if not lastSeq or not after(split(id), lastSeq) then redis.call('XADD', spare, id, unpack(fields)) end
  end
  if exists(spare) then
    redis.call('RENAME', spare, aborts)
  else
    remove(spare, aborts)
    redis.call('HDEL', registry, 'aborts')
  end
end

if ARGV[5] == '' then redis.call('HDEL', registry, 'restructuring') end
local result = {removed, damaged and 1 or 0, recorded or ''}
if not protect or not exists(leader) then return result end

-- Protect. When Redis replays this after a torn roll, the RENAMENX does nothing, and the RENAME undoes the roll.
if exists(stream) and redis.call('RENAMENX', stream, sealed) == 1 then redis.call('RENAME', sealed, stream) end
remove(spare, streamCopy)
if not damaged then remove(spare, compacted) end

redis.call('HSET', leader, 'swept', ARGV[1], 'gap', '') -- The next fence fills in the gap.
if ARGV[5] ~= '' then redis.call('HSET', leader, 'copying', ARGV[5]) end
for _, key in ipairs({registry, epochs, state, leader}) do copyKey(key, spare) end
return result
