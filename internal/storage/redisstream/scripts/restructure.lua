-- Functions for guarded scripts that move entries from one stream to another. Half of such a step can destroy records,
-- and Redis applies half a script if a crash has torn it. So the registry names the streams beforehand, in a transaction
-- of its own, and the sweep after a restart protects just those. See docs/adr/torn-writes.md.
local announced

-- beginStep takes the numbers of the first and the last stream that the step changes. If it returns false, it has only
-- announced the step, and the script must return and be called again.
local function beginStep(first, last)
  announced = string.format('%.0f %.0f', first, last)
  local ready = redis.call('HGET', KEYS[2], 'restructuring') == announced
  redis.call('HSET', KEYS[2], 'restructuring', ready and announced .. ' begun' or announced)
  return ready
end

-- endStep must follow the step's last write. With more set, the announcement stays for the next step.
local function endStep(more)
  if more then
    redis.call('HSET', KEYS[2], 'restructuring', announced)
  else
    redis.call('HDEL', KEYS[2], 'restructuring')
  end
end
