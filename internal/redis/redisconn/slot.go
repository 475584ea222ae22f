package redisconn

import (
	"strconv"
	"strings"
)

// Slots is the number of hash slots of a Redis Cluster.
const Slots = 16384

// Slot returns a key's hash slot: CRC-16/XMODEM of its hash tag, or of the whole key if it has none.
func Slot(key string) int {
	key = hashedPart(key)
	var crc uint16
	for i := range len(key) {
		x := crc>>8 ^ uint16(key[i])
		x ^= x >> 4
		crc = crc<<8 ^ x<<12 ^ x<<5 ^ x
	}
	return int(crc) % Slots
}

func hashedPart(key string) string {
	if _, rest, opened := strings.Cut(key, "{"); opened {
		if tag, _, closed := strings.Cut(rest, "}"); closed && tag != "" {
			return tag
		}
	}
	return key
}

// KeyBeside returns a key in the slot of another, with a prefix that has no braces.
func KeyBeside(key, prefix string) string {
	tag, slot := hashedPart(key), Slot(key)
	for n := 0; strings.Contains(tag, "}") || Slot(tag) != slot; n++ { // A group's name can hold a brace, but no tag can.
		tag = strconv.Itoa(n)
	}
	return prefix + ":{" + tag + "}"
}

// keySearch is how many numeric hash tags it takes to reach every slot.
const keySearch = 110_000

// keyOn returns a key with the given prefix that hashes to one of a primary's slots other than avoid. Without Cluster,
// or if the primary has no such slot, it returns prefix itself.
func (t *Topology) keyOn(e *Endpoint, prefix string, avoid int) string {
	return t.taggedKey(prefix, func(slot int, owner *Endpoint) bool { return owner == e && slot != avoid })
}

// taggedKey adds to prefix the lowest numeric hash tag whose slot fits, if there is one.
func (t *Topology) taggedKey(prefix string, fits func(slot int, owner *Endpoint) bool) string {
	owners := t.routes.Load().owners
	for n := 0; owners != nil && n < keySearch; n++ {
		tag := strconv.Itoa(n)
		if slot := Slot(tag); fits(slot, owners[slot]) {
			return prefix + ":{" + tag + "}"
		}
	}
	return prefix
}
