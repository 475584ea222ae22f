-- Marks a group's members as outdated, if it has any, also on a full Redis. KEYS: korvet:broker:group:<group>
-- Returns {'OK'}.
for _, field in ipairs(redis.call('HKEYS', KEYS[1])) do
  if string.sub(field, 1, 2) == 'm:' then
    redis.call('HDEL', KEYS[1], ':') -- after this write a full Redis accepts the next one
    redis.call('HSET', KEYS[1], ':rejoin', 1)
    break
  end
end
return {'OK'}
