package redisconn

import "testing"

func TestKeyBesideIsInTheSameSlot(t *testing.T) {
	for _, key := range []string{"plain", "a:{tag}:b", "a}b", "a{b", "a{}b", "a{{b}}", "a{}{b}"} {
		if beside := KeyBeside(key, "spare"); Slot(beside) != Slot(key) {
			t.Errorf("%q is not in the slot of %q", beside, key)
		}
	}
}
