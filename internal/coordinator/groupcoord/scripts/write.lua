-- Sets and removes fields of a claimed group atomically.
-- KEYS: korvet:broker:commit:<group> or korvet:broker:group:<group>
-- ARGV: 1 token  2 '1' = write even if Redis is full  3 number n of arguments in field-value pairs
--       4 '1' = list the token in `:writers`  5 to 4 + n field, value, ...  5 + n ... fields to remove
-- Returns {'OK'} or {'STALE', token}.
local token, writers = unpack(redis.call('HMGET', KEYS[1], ':token', ':writers'))
if token ~= ARGV[1] then return {'STALE', token or ''} end
-- A full Redis refuses HSET only as a script's first write. So either the first command is refused or all succeed.
if ARGV[2] == '1' then redis.call('HDEL', KEYS[1], ':') end
local step = 2000 -- below the argument limits of unpack and of hosted services
local last = 4 + tonumber(ARGV[3])
for i = 5, last, step do redis.call('HSET', KEYS[1], unpack(ARGV, i, math.min(i + step - 1, last))) end
for i = last + 1, #ARGV, step do redis.call('HDEL', KEYS[1], unpack(ARGV, i, math.min(i + step - 1, #ARGV))) end
if ARGV[4] == '1' and string.match(writers or '', '%d+') ~= token then
  local list = {token}
  for earlier in string.gmatch(writers or '', '%d+') do
    if #list < 32 then list[#list + 1] = earlier end
  end
  redis.call('HSET', KEYS[1], ':writers', table.concat(list, ' '))
end
return {'OK'}
