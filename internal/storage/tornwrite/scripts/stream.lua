-- Makes one step of protecting a stream that was being restructured, by copying it. The leader hash names the stream
-- whose turn it is, so several processes can share the work. It uses the definitions of copy.lua and groups.lua.
-- KEYS: 1 the stream  2 leader  3 segments  4 the copy
-- ARGV: 1 number of the stream  2 number of the next one ('' = none)  3 '1' = copy, otherwise only pass the turn on
-- Returns MORE or DONE.
local stream, leader, registry, copy = unpack(KEYS)
if redis.call('HGET', leader, 'copying') ~= ARGV[1] then return 'DONE' end
redis.call('HDEL', leader, ':') -- after this write a full Redis accepts the next ones

if ARGV[3] == '1' and exists(stream) then
  redis.call('XGROUP', 'CREATE', copy, 'x', '0', 'MKSTREAM')
  redis.call('XGROUP', 'DESTROY', copy, 'x')
  local top = redis.call('XREVRANGE', copy, '+', '-', 'COUNT', 1)[1]
  local budget = 1048576 -- bytes
  for id, fields in entries(stream, top and top[1] or '0-0', '+') do
    if budget <= 0 then return 'MORE' end
    redis.call('XADD', copy, id, unpack(fields))
    for _, field in ipairs(fields) do budget = budget - #field - 32 end
  end

  -- The lengths differ only if a worker uses the partition, which it does only after a sweep.
  if redis.call('XLEN', copy) == redis.call('XLEN', stream) then
    redis.call('XSETID', copy, properties(redis.call('XINFO', 'STREAM', stream))['last-generated-id'])
    copyGroups(groupsOf(stream), stream, copy)
    redis.call('RENAME', copy, stream)
  end
end

redis.call('UNLINK', copy)
if ARGV[2] == '' then
  redis.call('HDEL', leader, 'copying')
  redis.call('HDEL', registry, 'restructuring')
else
  redis.call('HSET', leader, 'copying', ARGV[2])
end
return 'DONE'
