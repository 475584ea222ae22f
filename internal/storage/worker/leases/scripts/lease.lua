-- The heartbeat of a storage worker. It removes expired workers, then takes or frees buckets until the caller has its
-- share. `owner`, `until`, `length` and `failure` sum up all leases for `korvet redis check`, and `fence` is the highest
-- fencing number so far. The script works with Redis full, because its first write is an HDEL.
-- KEYS: 1 leases
-- ARGV: 1 owner  2 length in ms, 0 to leave  3 an owner that is known to be dead, or ''
--       4 why the worker keeps failing, or ''  5 the caller's highest fencing number so far
--       6... for each bucket, the fencing number that the caller holds, or 0
-- Returns {'OK', owner, until, now, {fencing numbers}, {other workers}}, or {'LOST', owner} if the caller was replaced.
local function decimal(n) return string.format('%.0f', n) end
local me, length, dead, buckets = ARGV[1], tonumber(ARGV[2]), ARGV[3], #ARGV - 5
local t = redis.call('TIME')
local now = t[1] * 1000 + math.floor(t[2] / 1000)
local old, new, all = {}, {}, redis.call('HGETALL', KEYS[1])
for i = 1, #all, 2 do old[all[i]] = all[i + 1] end

for b = 1, buckets do
  if ARGV[5 + b] ~= '0' and not old['w:' .. me] then return {'LOST', old.owner or ''} end
end
-- If the clock was ahead when a lease was granted, it lasts no longer from now than it was granted for.
local ends = math.min(tonumber(old['until'] or '0'), now + tonumber(old.length or old['until'] or '0'))

local workers, named, others = {}, {}, {}
local function add(name, expiry, granted, failure)
  named[name] = {name = name, expiry = expiry, length = granted, failure = failure, count = 0}
  table.insert(workers, named[name])
end
for field, value in pairs(old) do
  local name = string.match(field, '^w:(.*)')
  local expiry, granted, failure = string.match(value, '^(%d+) (%d+) (.*)')
  if name and expiry and name ~= me and name ~= dead then
    expiry = math.min(tonumber(expiry), now + granted, ends)
    if expiry > now then
      add(name, expiry, tonumber(granted), failure)
      table.insert(others, name)
    end
  end
end
if length > 0 then add(me, now + length, length, ARGV[4]) end

local holders, fences = {}, {}
for b = 1, buckets do
  local fence, name = string.match(old['b:' .. b - 1] or '', '^(%d+) (.*)')
  if name and named[name] then
    holders[b], fences[b], named[name].count = name, fence, named[name].count + 1
  end
end

-- The remainder goes to the workers that hold the most, so that as few buckets as possible move.
table.sort(workers, function(a, b) return a.count > b.count or a.count == b.count and a.name < b.name end)
local surplus = 0
for rank, w in ipairs(workers) do
  if w.name == me then surplus = w.count - math.floor(buckets / #workers) - (rank <= buckets % #workers and 1 or 0) end
end
local highest = math.max(tonumber(old.fence or '0'), tonumber(ARGV[5]))
local fresh = decimal(math.max(highest + 1, now)) -- a counter alone would repeat after a failover
local mine = {}
new.fence = decimal(highest)
for b = buckets, 1, -1 do -- bucket 0, whose holder collects L0 objects, is freed last
  if holders[b] == me and surplus > 0 then
    holders[b], surplus = nil, surplus - 1
  elseif not holders[b] and surplus < 0 then
    holders[b], surplus = me, surplus + 1
  end
  if holders[b] == me and fences[b] ~= ARGV[5 + b] then fences[b], new.fence = fresh, fresh end
  if holders[b] then new['b:' .. b - 1] = fences[b] .. ' ' .. holders[b] end
  mine[b] = holders[b] == me and fences[b] or '0'
end

local latest, longest = now, 0
new.owner = workers[1] and workers[1].name or me
for _, w in ipairs(workers) do
  new['w:' .. w.name] = decimal(w.expiry) .. ' ' .. decimal(w.length) .. ' ' .. w.failure
  latest, longest = math.max(latest, w.expiry), math.max(longest, w.length)
  if w.failure ~= '' then new.owner, new.failure = w.name, w.failure end
end
new['until'], new.length = decimal(latest), decimal(longest)

local removed, changed = {'never'}, {}
for field in pairs(old) do
  if not new[field] then table.insert(removed, field) end
end
for field, value in pairs(new) do
  if old[field] ~= value then
    table.insert(changed, field)
    table.insert(changed, value)
  end
end
redis.call('HDEL', KEYS[1], unpack(removed))
if #changed > 0 then redis.call('HSET', KEYS[1], unpack(changed)) end
return {'OK', new.owner, decimal(named[new.owner] and named[new.owner].expiry or now), decimal(now), mine, others}
