-- Empties a mailbox whose oldest message has not been read in time: its callers have given up. A time to live would let
-- Redis evict the mailbox.
-- KEYS: the mailbox
-- ARGV: 1 lifetime of a message in ms
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local sent = string.match(redis.call('LINDEX', KEYS[1], 0) or '', '^{"sent":(%d+)')
if sent and now - sent > tonumber(ARGV[1]) then redis.call('UNLINK', KEYS[1]) end
