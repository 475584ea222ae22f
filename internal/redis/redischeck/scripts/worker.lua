-- Tries the commands of the storage worker's scripts. It begins with DEL, as they do, so that it runs on a full Redis.
-- KEYS: two unused keys of one slot. They are gone when the script ends.
-- Returns the names of the commands that were refused, separated by spaces.
local a, b, refused = KEYS[1], KEYS[2], {}
local function try(name, ...)
  local reply = redis.pcall(name, ...)
  if type(reply) == 'table' and reply.err then refused[#refused + 1] = name end
end
redis.call('DEL', a, b)
redis.call('XADD', a, '1-1', 'f', 'v')
try('TIME')
try('HSET', b, 'f', 'v')
try('HMGET', b, 'f')
try('HGETALL', b)
try('HSCAN', b, '0')
try('HDEL', b, 'f')
try('XRANGE', a, '-', '+')
try('XREVRANGE', a, '+', '-')
try('XLEN', a)
try('XINFO', 'STREAM', a)
try('XGROUP', 'CREATE', a, 'g', '0')
try('XSETID', a, '2-1')
try('XDEL', a, '1-1')
try('XTRIM', a, 'MINID', '2')
try('RENAME', a, b)
try('UNLINK', b)
redis.call('DEL', a, b)
return table.concat(refused, ' ')
