package lookup

import "sync/atomic"

// memory counts the bytes of all topics' indexes.
type memory struct {
	limit   int64
	used    atomic.Int64
	refused atomic.Bool // a reservation has failed since the last sweep
}

// account is one topic's part of the memory. It is safe for concurrent use.
type account struct {
	memory *memory
	bytes  atomic.Int64
}

// reserve adds bytes if there is room, and reports whether there was.
func (a *account) reserve(bytes int64) bool {
	if a.memory.used.Add(bytes) > a.memory.limit {
		a.memory.used.Add(-bytes)
		a.memory.refused.Store(true)
		return false
	}
	a.bytes.Add(bytes)
	return true
}

// hasRoom reports whether reserve would succeed.
func (a *account) hasRoom(bytes int64) bool {
	if a.memory.used.Load()+bytes > a.memory.limit {
		a.memory.refused.Store(true)
		return false
	}
	return true
}

// settle replaces the reservations with what the index holds. That includes the little that a search cannot do without,
// such as the deleted positions of files, and so it can exceed the limit.
func (a *account) settle(bytes int64) { a.memory.used.Add(bytes - a.bytes.Swap(bytes)) }
