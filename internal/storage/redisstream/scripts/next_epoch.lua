-- Chooses leader epochs, for fence.lua and assign_epoch.lua. The leader hash has the epoch of the last fence in
-- 'epoch', and the newest epoch in 'assigned', as '<epoch> <assignee> <topic id>'. The assignee stands for one process
-- on one Redis server.

-- parseEpochs takes those two fields. An epoch is -1 if it is absent, or was assigned to another topic of this name.
local function parseEpochs(fenced, assigned, topic)
  local number, assignee = string.match(assigned or '', '^(%d+) (%S+) ' .. topic .. '$')
  return {fenced = tonumber(fenced or '-1'), assigned = tonumber(number or '-1'), assignee = assignee}
end

-- awaitsFence reports whether the assignee has an epoch that no fence has begun.
local function awaitsFence(epochs, assignee)
  return epochs.assignee == assignee and epochs.assigned > epochs.fenced
end

-- nextEpoch returns the epoch that the assignee's next takeover begins. It is at least minimum. Unless it has been
-- assigned already, it is at least unused too.
local function nextEpoch(epochs, assignee, minimum, unused, nowMs)
  if awaitsFence(epochs, assignee) and epochs.assigned >= minimum then return epochs.assigned end

  -- Epochs are at least the seconds since 2024, because a plain counter would repeat after Redis has lost writes.
  local clock = math.floor(nowMs / 1000) - 1704067200
  -- Brokers that disagree on placement reassign an epoch with every request, which must not outrun the clock.
  local reassigned = epochs.assigned > clock and epochs.assigned or epochs.assigned + 1
  return math.max(epochs.fenced + 1, reassigned, clock, minimum, unused)
end

local function formatAssignment(epoch, assignee, topic) return string.format('%.0f %s %s', epoch, assignee, topic) end
