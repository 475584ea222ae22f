-- Mirrors a Kafka group's committed offset as a native group of the open segment, in which the entries below the offset
-- count as delivered. Entries that native readers have pending in the group stay pending.
-- KEYS: 1 stream  2 leader  3 segments
-- ARGV: 1 topic id
--       2 native group
--       3 id of the stream's last entry before the offset (0-0 = none, '' = the stream is empty)
--       4 name prefix of mirrored groups
--       5 maximum number of mirrored groups (0 = add none)
--       6 sequence before the offset
--       7 entries read ('' = unknown)
--       8 number of the open segment in which they were counted
-- Returns {'OK', id}, {'OTHER'} (another topic id, or no stream) or {'FULL'}.
if redis.call('HGET', KEYS[2], 'topic') ~= ARGV[1] or redis.call('EXISTS', KEYS[1]) == 0 then return {'OTHER'} end
local id = ARGV[3]
if id == '' then
  id = '0-0'
  if redis.call('XLEN', KEYS[1]) == 0 then -- the group may have read the whole log
    local i = redis.call('XINFO', 'STREAM', KEYS[1])
    for k = 1, #i, 2 do
      if i[k] == 'last-generated-id' and string.match(i[k + 1], '-(%d+)') == ARGV[6] then id = i[k + 1] end
    end
  end
end
local position = {id}
if ARGV[7] ~= '' and (redis.call('HGET', KEYS[3], 'open') or '0') == ARGV[8] then
  position = {id, 'ENTRIESREAD', ARGV[7]}
end
-- XPENDING tests whether the group exists. Listing hundreds of groups is slow. A failed XGROUP SETID would count as the
-- script's first write, after which a full Redis would no longer refuse the XGROUP CREATE below.
local found = redis.pcall('XPENDING', KEYS[1], ARGV[2])
if not found.err then
  redis.call('XGROUP', 'SETID', KEYS[1], ARGV[2], unpack(position))
  return {'OK', id}
end
if not string.find(found.err, 'NOGROUP', 1, true) then return found end
local limit = tonumber(ARGV[5])
if limit == 0 then return {'FULL'} end
local groups = redis.call('XINFO', 'GROUPS', KEYS[1])
if #groups >= limit then -- some of them may not be mirrors
  local mirrored = 0
  for _, g in ipairs(groups) do
    for k = 1, #g, 2 do
      if g[k] == 'name' and string.sub(g[k + 1], 1, #ARGV[4]) == ARGV[4] then mirrored = mirrored + 1 end
    end
  end
  if mirrored >= limit then return {'FULL'} end
end
redis.call('XGROUP', 'CREATE', KEYS[1], ARGV[2], unpack(position))
return {'OK', id}
