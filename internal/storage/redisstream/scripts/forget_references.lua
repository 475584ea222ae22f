-- Removes the referenced bytes from a sealed segment whose references all lie below the log start.
-- ARGV: after the guard's 3 the segment's number  4 its last offset  5 the offset after its last reference
-- Returns {'OK'}, {'KEPT'} (another segment, or the log starts below) or the guard's.
local field = 's:' .. ARGV[3]
local text = string.match(redis.call('HGET', KEYS[2], field) or '', '^sealed %d+ ' .. ARGV[4] .. string.rep(' %S+', 4))
if not text or after(ARGV[5], start) then return {'KEPT'} end
redis.call('HSET', KEYS[2], field, text)
return {'OK'}
