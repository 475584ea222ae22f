package server

const (
	// maxParked bounds the parked requests of one connection.
	maxParked = 4096
	// parkedOverhead is charged to the pending budget per parked request, so that many tiny requests cannot exhaust
	// memory.
	parkedOverhead = 2 << 10
)

// Park excludes the request from MaxInFlight. It is for requests that wait to be batched with later ones on the same
// connection. The handler may call it, more than once, during Serve and before it replies.
func (r *Request) Park() {
	slot := r.slot
	if slot == nil {
		return
	}
	q := slot.owner
	q.mu.Lock()
	park := !slot.parked && q.parked < maxParked
	if park {
		q.parked++
		slot.parked = true
		slot.size += parkedOverhead
	}
	q.mu.Unlock()
	if park {
		q.conn.srv.pending.add(parkedOverhead)
	}
}
