-- Appends a message to a mailbox, also when Redis is full. Returns 0 if the mailbox is full. KEYS: the mailbox
-- ARGV: 1 message  2 capacity in messages  3 lifetime in ms of a mailbox that nobody empties
if redis.call('LLEN', KEYS[1]) >= tonumber(ARGV[2]) then return 0 end
-- After a first write, a full Redis refuses no command of the script. This one changes nothing.
redis.call('LTRIM', KEYS[1], 0, -1)
if redis.call('RPUSH', KEYS[1], ARGV[1]) == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[3]) end
return 1
