package server

const (
	// maxParked bounds the parked requests of one connection.
	maxParked = 4096
	// parkedOverhead counts as pending for each, so that many tiny ones cannot exhaust memory.
	parkedOverhead = 2 << 10
)

// Park stops the request from counting towards MaxInFlight until it is answered. It is for requests that wait to be batched
// with later ones of their connection. The handler may call it, repeatedly, during Serve and before it replies.
func (r *Request) Park() {
	p := r.answer
	if p == nil {
		return
	}
	a := p.to
	a.mu.Lock()
	park := !p.parked && a.parked < maxParked
	if park {
		a.parked++
		p.parked, p.size = true, p.size+parkedOverhead
	}
	a.mu.Unlock()
	if park {
		a.conn.srv.pending.add(parkedOverhead)
	}
}
