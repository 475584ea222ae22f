-- Seals the open segment by renaming its stream. An empty stream with the same last id and the same native groups takes
-- its place, so the writer does not notice. The run time depends only on the number of groups. It works on a full
-- Redis, because its first write, RENAME, needs no memory.
-- KEYS: 1 stream  2 leader  3 segments  4 the sealed segment's stream  5 state of the token  6 the segment's time index
-- ARGV: 1 topic id
--       2 number of the open segment
--       3 token read from the leader hash
--       4 measured bytes (-1 = unknown)
--       5 largest timestamp (-1 = unknown)
--       6 largest timestamp of the records after the time index's last entry ('' = write no final entry)
--       7 the worker's fence number ('' = the owner rolls)
--       8 last id in the state hash, as read by the worker ('' = do not compare)
--       9 to 13 are from the caller's XINFO:
--       9 last generated id ('' = no stream)
--      10, 11 ids of the first and the last entry ('' = none)
--      12 length
--      13 first offset of the first entry
-- Returns {'OK', registry entry}, {'OTHER'} (another topic id, segment number or token), {'EMPTY'} (nothing to seal) or
-- {'FENCED'} (by a newer worker).
local function after(a, b) -- compares numbers as strings, because doubles are exact only up to 2^53
  if #a ~= #b then return #a > #b end
  return a > b
end
local f = redis.call('HMGET', KEYS[2], 'topic', 'token')
local r = redis.call('HMGET', KEYS[3], 'open', 'sealed', 'fence', 'referenced')
local open, sealedEnd, referenced = r[1] or '0', r[2], r[4]
if ARGV[7] ~= '' and r[3] and after(r[3], ARGV[7]) then return {'FENCED'} end
if f[1] ~= ARGV[1] or open ~= ARGV[2] or f[2] ~= ARGV[3] then return {'OTHER'} end
local recorded = redis.call('HGET', KEYS[5], 'last')
local length = redis.call('XLEN', KEYS[1])
if length == 0 then return {'EMPTY'} end
local last, oldest, newest = ARGV[9], ARGV[10], ARGV[11]
if oldest == '' then return {'OTHER'} end -- the stream was empty when the caller read it
-- A busy owner always appends between the worker's measurement and this script. The segment is sealed anyway, with its
-- size extrapolated and its largest timestamp unknown.
local bytes, largest = ARGV[4], ARGV[5]
if ARGV[8] ~= '' and recorded ~= ARGV[8] then
  largest = '-1'
  if bytes ~= '-1' then bytes = string.format('%.0f', bytes * length / ARGV[12]) end
end
local newer = redis.call('XREVRANGE', KEYS[1], '+', '(' .. last, 'COUNT', 1)[1]
if newer then last, newest = newer[1], newer[1] end

-- Find the first and last offset. Foreign entries, whose offsets do not rise, must not be mistaken for them.
local fms, fseq
local function acceptFirst(id)
  local ms, seq = string.match(id, '(%d+)-(%d+)')
  if not sealedEnd or after(seq, sealedEnd) then fms, fseq = ms, seq end
  return fseq
end
if acceptFirst(oldest) then fseq = ARGV[13] end
local from, pages, exhausted = '(' .. oldest, 0, false
while not fseq and not exhausted and pages < 250 do
  local page = redis.call('XRANGE', KEYS[1], from, '+', 'COUNT', 4)
  for _, e in ipairs(page) do
    if acceptFirst(e[1]) then
      fseq = firstOffset(e, fseq)
      break
    end
    from = '(' .. e[1]
  end
  pages, exhausted = pages + 1, #page < 4
end
if not fseq then return {'EMPTY'} end -- there are only foreign entries
local lms, lseq = string.match(newest, '(%d+)-'), string.match(recorded or newest, '-(%d+)')
if lseq == '18446744073709551615' or after(fseq, lseq) then return {'EMPTY'} end -- the owner has no entry here yet
local groups = redis.call('XINFO', 'GROUPS', KEYS[1])
redis.call('RENAME', KEYS[1], KEYS[4])
redis.call('XGROUP', 'CREATE', KEYS[1], 'x', '0', 'MKSTREAM')
redis.call('XGROUP', 'DESTROY', KEYS[1], 'x')
redis.call('XSETID', KEYS[1], last)
for _, g in ipairs(groups) do
  local name, delivered
  for k = 1, #g, 2 do
    if g[k] == 'name' then name = g[k + 1] elseif g[k] == 'last-delivered-id' then delivered = g[k + 1] end
  end
  redis.call('XGROUP', 'CREATE', KEYS[1], name, delivered)
end

if ARGV[6] ~= '' then redis.call('HSET', KEYS[6], lseq, ARGV[6]) end
local text = table.concat({'sealed', fseq, lseq, fms, lms, largest, bytes}, ' ')
if referenced then text = text .. ' ' .. referenced end
redis.call('HSET', KEYS[3], 'topic', ARGV[1], 'open', string.format('%.0f', tonumber(open) + 1), 'sealed', lseq,
  's:' .. open, text)
if referenced then redis.call('HDEL', KEYS[3], 'referenced') end -- only now, so that a torn roll hides no reference
if ARGV[7] ~= '' then redis.call('HSET', KEYS[3], 'fence', ARGV[7]) end
return {'OK', text}
