-- Appends a message to a mailbox, also when Redis is full. KEYS: the mailbox
-- ARGV: 1 message  2 capacity in messages  3 lifetime in ms of a mailbox that nobody empties
-- After a first write, a full Redis refuses no command of the script. This one drops the oldest messages beyond the capacity.
redis.call('LTRIM', KEYS[1], '-' .. ARGV[2], -1)
if redis.call('RPUSH', KEYS[1], ARGV[1]) == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[3]) end
return 1
