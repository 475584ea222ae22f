-- Adds the fields that a hash lacks. KEYS: the hash
-- ARGV: field, value, ...
for i = 1, #ARGV, 2 do redis.call('HSETNX', KEYS[1], ARGV[i], ARGV[i + 1]) end
return 1
