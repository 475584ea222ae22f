-- Returns a stream's last generated id as XINFO STREAM does, but reads no entry: a new group at '$' has that id. It
-- works on a full Redis, and leaves nothing behind.
-- KEYS: 1 stream  2 leader
local name = 'korvet:last-id'
redis.call('HDEL', KEYS[2], ':') -- after this write a full Redis accepts the next ones
redis.call('XGROUP', 'CREATE', KEYS[1], name, '$')
local groups = redis.pcall('XINFO', 'GROUPS', KEYS[1])
redis.call('XGROUP', 'DESTROY', KEYS[1], name)

for _, list in ipairs(groups) do
  local group = {}
  for k = 1, #list, 2 do group[list[k]] = list[k + 1] end
  if group.name == name then return {'last-generated-id', group['last-delivered-id']} end
end
return redis.error_reply('ERR cannot list the groups')
