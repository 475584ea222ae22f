-- Functions that put a key's present content into the append-only file, so that a replay ends with that content
-- whatever came before. A copy is built under a spare key and then renamed, which makes a torn copy harmless too.
local BEFORE_FIRST = '18446744073709551615' -- the sequence before offset 0

local function after(a, b) -- is sequence a above b? They are strings, because doubles are exact only up to 2^53.
  if a == b or a == BEFORE_FIRST then return false end
  if b == BEFORE_FIRST then return true end
  if #a ~= #b then return #a > #b end
  return a > b
end

local function exists(key) return redis.call('EXISTS', key) == 1 end

-- remove deletes the spare key and any others. Redis logs a deletion only if one of its keys exists, hence the SET.
local function remove(spare, ...)
  redis.call('UNLINK', spare) -- after this write a full Redis accepts the next ones
  redis.call('SET', spare, '')
  redis.call('UNLINK', spare, ...)
end

local function addAll(command, key, items)
  local step = 2000 -- below the argument limits of unpack and of hosted services
  for k = 1, #items, step do redis.call(command, key, unpack(items, k, math.min(k + step - 1, #items))) end
end

local copiers = {
  string = function(key, spare) redis.call('SET', spare, redis.call('GET', key)) end,
  hash = function(key, spare) addAll('HSET', spare, redis.call('HGETALL', key)) end,
  set = function(key, spare) addAll('SADD', spare, redis.call('SMEMBERS', key)) end,
  zset = function(key, spare)
    local items = redis.call('ZRANGE', key, 0, -1, 'WITHSCORES')
    for k = 1, #items, 2 do items[k], items[k + 1] = items[k + 1], items[k] end
    addAll('ZADD', spare, items)
  end,
}

-- copyKey also logs the absence of a key. It skips streams, lists, which hold only short-lived calls, and keys that
-- expire.
local function copyKey(key, spare)
  local kind = redis.call('TYPE', key).ok
  if kind == 'none' then
    remove(spare, key)
  elseif copiers[kind] and redis.call('PTTL', key) < 0 then
    remove(spare)
    copiers[kind](key, spare)
    redis.call('RENAME', spare, key)
  end
end

-- entries iterates over a stream's entries after one id, up to another. It reads them one by one: they may be large.
local function entries(stream, id, last)
  return function()
    local e = redis.call('XRANGE', stream, '(' .. id, last, 'COUNT', 1)[1]
    if not e then return nil end
    id = e[1]
    return id, e[2]
  end
end
