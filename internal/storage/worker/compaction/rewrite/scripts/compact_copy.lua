-- Rewrites a stream without the holes that removed entries left in its nodes. Each call copies some entries with their
-- IDs. The call that reaches the end replaces the stream with the copy, which writers and readers do not notice.
-- KEYS 1-3 and ARGV 1-2 belong to the guard.
-- KEYS: 4 the stream, open or sealed  5 the copy
-- ARGV: 3 number of the open segment  4 number of the stream  5 ID of the last entry copied ('' = start over)
--       6 most entries and 7 most bytes to copy  8 entries copied so far
--       9 the partition's fence token  10 the stream's last generated ID, read after the token
--       optional: 11 ID before which to stop  12 batch to add under that ID
-- Returns the guard's reply or one of:
--   {'MORE', last ID copied, entries copied, entries of the stream}  entries remain, the token has changed, or the
--                                                                    replacement has only been announced
--   {'REACHED', ...}  likewise, but all entries before ARGV[11] are copied
--   {'DONE', entries}
--   {'PENDING'}  native groups have too many pending entries
--   {'CHANGED'}  copied entries were deleted, or the copy was modified: start over
--   {'ROLLED'}   the open segment has changed
if (redis.call('HGET', KEYS[2], 'open') or '0') ~= ARGV[3] then return {'ROLLED'} end

local function groups() -- nil if their pending entries would take long to copy
  local all, pending = groupsOf(KEYS[4])
  return pending <= 10000 and all or nil
end

local function discard(why)
  redis.call('UNLINK', KEYS[5])
  return {why}
end

local last = ARGV[5]
if last ~= '' then -- a delayed step must not corrupt the copy
  local above = redis.call('XREVRANGE', KEYS[5], '+', '(' .. last, 'COUNT', 1)[1]
  if above or redis.call('XLEN', KEYS[5]) ~= tonumber(ARGV[8]) then return {'CHANGED'} end
elseif groups() then
  redis.call('UNLINK', KEYS[5])
else
  return discard('PENDING')
end
local maxEntries, bytes = tonumber(ARGV[6]), tonumber(ARGV[7])
local copied, size, finished = 0, 0, false
repeat -- one by one: the next entry may be large
  local e = redis.call('XRANGE', KEYS[4], last == '' and '-' or '(' .. last,
    ARGV[11] and '(' .. ARGV[11] or '+', 'COUNT', 1)[1]
  if e then
    for _, field in ipairs(e[2]) do size = size + #field end
    redis.call('XADD', KEYS[5], e[1], unpack(e[2]))
    last, copied = e[1], copied + 1
  end
  finished = not e
until finished or copied >= maxEntries or size >= bytes
local entries = redis.call('XLEN', KEYS[4])
if finished and ARGV[11] then
  if ARGV[12] then last = redis.call('XADD', KEYS[5], ARGV[11], 'batch', ARGV[12]) end
  return {'REACHED', last, redis.call('XLEN', KEYS[5]), entries}
end
if not finished or (redis.call('HGET', KEYS[1], 'token') or '') ~= ARGV[9] then
  return {'MORE', last, redis.call('XLEN', KEYS[5]), entries}
end

-- The copy has every entry of the stream. If it has more, entries were trimmed or deleted meanwhile.
if redis.call('XLEN', KEYS[5]) ~= entries then return discard('CHANGED') end
if entries == 0 then
  redis.call('HDEL', KEYS[2], 'dense:' .. ARGV[4], 'holes:' .. ARGV[4])
  return {'DONE', 0}
end
local natives = groups()
if not natives then return discard('PENDING') end
if not beginStep(ARGV[4], ARGV[4]) then return {'MORE', last, entries, entries} end
-- Apart from an append, only a fence raises the last ID, and a fence changes the token.
if #redis.call('XRANGE', KEYS[5], '(' .. ARGV[10], '+', 'COUNT', 1) == 0 then
  redis.call('XSETID', KEYS[5], ARGV[10])
end
copyGroups(natives, KEYS[4], KEYS[5])
redis.call('UNLINK', KEYS[4])
redis.call('RENAME', KEYS[5], KEYS[4])
redis.call('HDEL', KEYS[2], 'dense:' .. ARGV[4], 'holes:' .. ARGV[4])
endStep()
return {'DONE', entries}
