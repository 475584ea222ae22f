-- Issues a schema id without an object store. KEYS: korvet:schemas:ids
-- ARGV: 1 identity of this Redis server  2 highest id known to be issued  3 '1' = a missing key means a new registry
--       4 '1' = only record the server, and issue no id
-- Returns the id, or 0 if the caller must wait for the clock.
-- No id is issued above the ceiling, which rises with the clock. Another server, which may have forgotten the latest
-- ids, therefore continues above the ceiling. Imported ids may be ahead of the clock: the ceiling then runs a whole
-- number of leads ahead too.
local START, IDS_PER_SECOND, LEAD = 1767225600, 100 / 60, 1000000 -- from 2026, for 40 years
local f = redis.call('HMGET', KEYS[1], 'server', 'next')
local last = math.max((tonumber(f[2]) or 1) - 1, tonumber(ARGV[2]))
local t = redis.call('TIME')
local ceiling = math.floor((t[1] + t[2] / 1000000 - START) * IDS_PER_SECOND)
if last > ceiling then ceiling = ceiling + math.ceil((last - ceiling) / LEAD) * LEAD end
if f[1] ~= ARGV[1] and (f[1] or ARGV[3] ~= '1') then last = ceiling end
local id = 0
if ARGV[4] ~= '1' and last < ceiling then
  last = last + 1
  id = last
end
-- next_id.lua reads the same fields once there is a store. With this limit it finds its block used up.
local next = string.format('%.0f', last + 1)
redis.call('HDEL', KEYS[1], ':') -- after this write a full Redis accepts the next one
redis.call('HSET', KEYS[1], 'server', ARGV[1], 'next', next, 'limit', next)
return id
