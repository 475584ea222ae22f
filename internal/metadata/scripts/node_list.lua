-- Lists the brokers without writing. KEYS: korvet:broker:nodes
-- Returns {now in ms, JSON of each broker ...}.
local t = redis.call('TIME')
return {t[1] * 1000 + math.floor(t[2] / 1000), unpack(redis.call('HVALS', KEYS[1]))}
