-- Raises `:last` for a topic that a restore will create later. KEYS: korvet:topics
-- ARGV: 1 topic  2 the new `:last` (UUIDv7 as text: later ones compare greater)  3 new revision (random)
-- Returns {'OK'}, or as topic_create.lua does {'EXISTS'} or {'BEHIND', highest id}.
local f = redis.call('HMGET', KEYS[1], ARGV[1], ':last')
if f[1] then return {'EXISTS'} end
if f[2] and ARGV[2] <= f[2] then return {'BEHIND', f[2]} end
redis.call('HSET', KEYS[1], ':last', ARGV[2], ':rev', ARGV[3])
return {'OK'}
