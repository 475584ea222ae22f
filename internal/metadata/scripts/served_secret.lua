-- Returns the secret for a bucket's served files, and stores the proposed one if there is none. KEYS: korvet:meta
-- ARGV: 1 proposed secret
local stored = redis.call('HGET', KEYS[1], 'served_secret')
if stored then return stored end
if redis.call('EXISTS', KEYS[1]) == 1 then -- An emptied Redis must go on looking empty.
  redis.call('HDEL', KEYS[1], ':') -- After this write, a full Redis accepts the next one.
  redis.call('HSET', KEYS[1], 'served_secret', ARGV[1])
end
return ARGV[1]
