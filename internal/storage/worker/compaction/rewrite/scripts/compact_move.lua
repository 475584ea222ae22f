-- Rewrites a stream without memory for a copy. Each call moves the oldest entries of the stream (the source) to a
-- sealed segment just before it (the target). The log is complete and in order after every call, and the registry
-- field 'moving' lets any worker continue. The call that moves the last entry replaces the source with the target.
-- Readers use a stream's number to detect that an offset has moved, so no number is used twice: the first call
-- renumbers the source and all later streams, and the last call renumbers the open stream.
-- KEYS 1-3 and ARGV 1-2 belong to the guard.
-- KEYS: 4 the source  5 its time index  6 the target  7 its time index
--       8... first call only: the old and the new name of each sealed stream and time index to renumber
-- ARGV: 3 number of the open segment  4 number of the target; the source has the next
--       5 first offset after the segment before the target  6 most entries and 7 most bytes to move
--       8 ID at which to stop ('' = none)  9 batch that replaces the entry with that ID  10 prefix of mirrored groups
--       11... first call only: old numbers of the source and of all later streams
-- Returns {'MORE'}, {'REACHED'} (ARGV[8] is moved) or {'DONE'}, each followed by the open segment's number,
-- and the first two by the numbers of entries moved and left;
-- {'AGAIN'}, {'CHANGED'} (no such move), {'ROLLED'} (the open segment has changed) or the guard's reply.
if (redis.call('HGET', KEYS[2], 'open') or '0') ~= ARGV[3] then return {'ROLLED'} end
local open, target = tonumber(ARGV[3]), tonumber(ARGV[4])
local source = target + 1
local function field(prefix, number) return prefix .. string.format('%.0f', number) end
local function rename(from, to)
  if redis.call('EXISTS', from) == 1 then redis.call('RENAME', from, to) end
end

if not ARGV[11] and redis.call('HGET', KEYS[2], 'moving') ~= ARGV[4] then return {'CHANGED'} end
if not beginStep(ARGV[11] or target, source) then return {'AGAIN'} end

if ARGV[11] then
  for k = 8, #KEYS, 2 do rename(KEYS[k], KEYS[k + 1]) end
  for k = 11, #ARGV do
    open = source + k - 11
    for _, prefix in ipairs({'s:', 'dense:', 'holes:'}) do
      local value = redis.call('HGET', KEYS[2], prefix .. ARGV[k])
      if value then
        redis.call('HDEL', KEYS[2], prefix .. ARGV[k])
        redis.call('HSET', KEYS[2], field(prefix, open), value)
      end
    end
  end
  redis.call('HSET', KEYS[2], 'open', field('', open), 'moving', ARGV[4])
end

local texts = redis.call('HMGET', KEYS[2], field('s:', target), field('s:', source))
local sealed = source ~= open
if sealed and not texts[2] or redis.call('EXISTS', KEYS[4]) == 0 then -- retention has dropped it
  redis.call('HDEL', KEYS[2], 'moving')
  endStep()
  return {'DONE', open}
end
local base, last, firstMs, lastMs = string.match(texts[1] or '', '^%S+ (%d+) (%d+) (%d+) (%d+)')
base = base or ARGV[5]

-- A fence looks for the newest append in the open stream, so that append is moved only by the last call, and whole.
local newest = not sealed and redis.call('XREVRANGE', KEYS[4], '+', '-', 'COUNT', 1)[1]
local newestMs = newest and string.match(newest[1], '%d+')
local ours = {value = true, key = true, headers = true, timestamp = true, batch = true, control = true}
local maxEntries, bytes, stop = tonumber(ARGV[6]), tonumber(ARGV[7]), ARGV[8]
local moved, size, id, ended = 0, 0, nil, false
repeat -- one by one: the next entry may be large
  local e = redis.call('XRANGE', KEYS[4], id and '(' .. id or '-', stop ~= '' and stop or '+', 'COUNT', 1)[1]
  ended = not e
  if ended then break end
  id, moved = e[1], moved + 1
  local fields = id == stop and {'batch', ARGV[9]} or e[2]
  for _, f in ipairs(fields) do size = size + #f end
  redis.call('XADD', KEYS[6], id, unpack(fields))
  local ms, seq = string.match(id, '(%d+)-(%d+)')
  if ours[fields[1]] and (last and after(seq, last) or not last and not after(base, seq)) then -- not a foreign entry
    last, firstMs, lastMs = seq, firstMs or ms, ms
  end
until last and ms ~= newestMs and (moved >= maxEntries or size >= bytes)

if moved > 0 then
  -- The trim names an id, because the stream may also have a torn append's entries when Redis replays it.
  local movedMs, movedSeq = string.match(id, '(%d+)-(%d+)')
  redis.call('XTRIM', KEYS[4], 'MINID', field(movedMs .. '-', movedSeq + 1))
  -- A native group that has not read these entries would skip them. The target remembers where it was.
  local remembered = groupsOf(KEYS[6])
  for name, g in pairs(groupsOf(KEYS[4])) do
    if not remembered[name] and string.sub(name, 1, #ARGV[10]) ~= ARGV[10] and idAfter(id, g.position) then
      redis.call('XGROUP', 'CREATE', KEYS[6], name, g.position)
    end
  end
end

local sourceLast, sourceTimes = string.match(texts[2] or '', '^%S+ %d+ (%d+) (%d+ %d+ ?%-?%d*)')
if not ended or stop ~= '' then
  if last then
    local largest = sealed and string.match(sourceTimes, '^%d+ %d+ (%-?%d+)') or '-1'
    redis.call('HSET', KEYS[2], field('s:', target),
      table.concat({'sealed', base, last, firstMs, lastMs, largest}, ' '))
    if sealed then
      local first = after(sourceLast, last) and field('', last + 1) or sourceLast
      redis.call('HSET', KEYS[2], field('s:', source), table.concat({'sealed', first, sourceLast, sourceTimes}, ' '))
    end
  end
  endStep(true)
  return {ended and 'REACHED' or 'MORE', open, moved, redis.call('XLEN', KEYS[4])}
end

if redis.call('EXISTS', KEYS[6]) == 1 then
  local groups, remembered = groupsOf(KEYS[4]), groupsOf(KEYS[6])
  for name, g in pairs(remembered) do
    redis.call('XGROUP', 'DESTROY', KEYS[6], name)
    if groups[name] and idAfter(groups[name].position, g.position) then groups[name].position = g.position end
  end
  copyGroups(groups, KEYS[4], KEYS[6])
  redis.call('XSETID', KEYS[6], properties(redis.call('XINFO', 'STREAM', KEYS[4]))['last-generated-id'])
  redis.call('UNLINK', KEYS[4])
else -- the source was empty
  redis.call('RENAME', KEYS[4], KEYS[6])
end
redis.call('HDEL', KEYS[2], 'moving', field('s:', source))
for _, number in ipairs({source, target}) do
  redis.call('HDEL', KEYS[2], field('dense:', number), field('holes:', number))
end
if sealed then
  local times = string.gsub(sourceTimes, '^%d+', firstMs or '%0')
  redis.call('HSET', KEYS[2], field('s:', target), table.concat({'sealed', base, sourceLast, times}, ' '))
  rename(KEYS[5], KEYS[7])
else
  open = open + 1
  redis.call('RENAME', KEYS[6], KEYS[4])
  redis.call('HDEL', KEYS[2], field('s:', target))
  redis.call('HSET', KEYS[2], 'open', field('', open))
end
endStep()
return {'DONE', open}
