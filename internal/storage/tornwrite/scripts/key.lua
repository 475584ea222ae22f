-- Protects one key. It uses the definitions of copy.lua.
-- KEYS: 1 the key  2 a spare key
copyKey(KEYS[1], KEYS[2])
