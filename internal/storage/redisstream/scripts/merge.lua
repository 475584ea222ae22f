-- Merges consecutive copied segments, in a bounded step. It appends each one's entries to its predecessor, which then
-- takes its name: a reader that finds a segment gone continues with the next, as it does after a drop. Entries that an
-- unfinished merge has appended are in both streams, and readers skip them by offset.
-- KEYS 1-3 and ARGV 1-2 belong to the guard.
-- KEYS: 4... each segment's stream and time index
-- ARGV: 3 entries and 4 bytes of values to copy  5 prefix of mirrored groups
--       6... the segments' numbers
-- Returns {'OK' or 'KEPT' (the next two cannot be merged), segments merged into their successors}, {'AGAIN'} or the
-- guard's reply.
local entries, bytes = tonumber(ARGV[3]), tonumber(ARGV[4])
local tiered = redis.call('HGET', KEYS[2], 'tiered') or '0'

local function segment(number)
  local text = redis.call('HGET', KEYS[2], 's:' .. number) or ''
  local words = {}
  for word in string.gmatch(text, '%S+') do words[#words + 1] = word end
  if #words < 5 or #words > 7 or not after(tiered, words[3]) then return nil end -- gone, with references, or not copied
  return {base = words[2], last = words[3], firstMs = words[4], lastMs = words[5],
    largest = words[6] or '-1'}
end

-- Returns 'DONE', 'OK' if the step's bounds are reached, or 'KEPT' if foreign entries are in the way.
local function append(from, to)
  local top = redis.call('XREVRANGE', to, '+', '-', 'COUNT', 1)[1]
  local id = top and top[1] or '0-0'
  local copied = redis.call('XREVRANGE', from, id, '-', 'COUNT', 1)[1]
  if copied and copied[1] ~= id then return 'KEPT' end
  while entries > 0 and bytes > 0 do
    local e = redis.call('XRANGE', from, '(' .. id, '+', 'COUNT', 1)[1] -- one by one: it may be large
    if not e then return 'DONE' end
    if type(redis.pcall('XADD', to, e[1], unpack(e[2]))) == 'table' then return 'KEPT' end
    id, entries = e[1], entries - 1
    for _, field in ipairs(e[2]) do bytes = bytes - #field end
  end
  return 'OK'
end

-- A native group continues in the earlier segment if it has not read all of it, or else where it was in the later.
local function mergeGroups(from, to, last)
  local earlier = groupsOf(to)
  for name, g in pairs(groupsOf(from)) do
    entries = entries - 1
    if string.sub(name, 1, #ARGV[5]) ~= ARGV[5] then
      if not earlier[name] then
        redis.call('XGROUP', 'CREATE', to, name, g.position, 'MKSTREAM')
      elseif idAfter(g.position, earlier[name].position) then
        local unread = redis.call('XRANGE', to, '(' .. earlier[name].position, '+', 'COUNT', 1)[1]
        if not unread or after(string.match(unread[1], '-(%d+)'), last) then
          redis.call('XGROUP', 'SETID', to, name, g.position)
        end
      end
      if g.pending > 0 then copyPending(name, from, to) end
    end
  end
end

local function replace(key, by)
  redis.call('UNLINK', key)
  if redis.call('EXISTS', by) == 1 then redis.call('RENAME', by, key) end
end

if not beginStep(ARGV[6], ARGV[#ARGV]) then return {'AGAIN'} end
for k = 6, #ARGV - 1 do
  local to, toTimes, from, fromTimes = unpack(KEYS, 2 * k - 8, 2 * k - 5)
  local a, b = segment(ARGV[k]), segment(ARGV[k + 1])
  local word = a and b and append(from, to) or 'KEPT'
  if word ~= 'DONE' then
    endStep(word == 'OK' and k == 6) -- The next step then has the same segments.
    return {word, k - 6}
  end
  mergeGroups(from, to, a.last)
  local times = redis.call('HGETALL', fromTimes)
  for i = 1, #times, 2 do redis.call('HSET', toTimes, times[i], times[i + 1]) end
  replace(from, to)
  replace(fromTimes, toTimes)
  local largest = after(a.largest, b.largest) and a.largest or b.largest
  if a.largest == '-1' or b.largest == '-1' then largest = '-1' end
  local size = redis.pcall('MEMORY', 'USAGE', from, 'SAMPLES', 0)
  if type(size) ~= 'number' then size = estimate(from) end
  redis.call('HDEL', KEYS[2], 's:' .. ARGV[k], 'dense:' .. ARGV[k], 'holes:' .. ARGV[k])
  redis.call('HSET', KEYS[2], 's:' .. ARGV[k + 1],
    table.concat({'sealed', a.base, b.last, a.firstMs, b.lastMs, largest, string.format('%.0f', size)}, ' '))
  entries = entries - 4 - math.floor(size / 65536) -- what the rest of a merge costs, in entries
end
endStep()
return {'OK', #ARGV - 6}
