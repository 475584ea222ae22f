-- Sets the revision of a hash for the write with a stamp. Returns the previous revision and the new one.
-- revision.go describes both.
local function revise(key, stamp)
  local before = redis.call('HGET', key, ':rev') or ''
  local time, writer, tick = string.match(stamp, '^(%d+):(%w+)%.(%d+)$')
  tick = tonumber(tick)

  local writes = {''}
  for other, otherTick in string.gmatch(before, '(%w+)%.(%d+)') do
    if other == writer then
      tick = math.max(tick, tonumber(otherTick) + 1) -- concurrent writes can arrive out of order
    elseif #writes < 50 then
      writes[#writes + 1] = other .. '.' .. otherTick
    end
  end
  writes[1] = string.format('%s.%.0f', writer, tick)

  local revision = time .. ':' .. table.concat(writes, ',')
  redis.call('HSET', key, ':rev', revision)
  return before, revision
end
