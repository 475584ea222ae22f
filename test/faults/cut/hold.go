package cut

import (
	"bytes"
	"slices"
)

// greetingBytes is how much of a connection's start is kept to recognise its client.
const greetingBytes = 512

// hold is a network partition.
type hold struct {
	dirs     []direction
	clients  []string
	released chan struct{}
}

// HoldRequests stops the data that clients send, until Release. Connections stay open. It applies to the connections
// whose first bytes contain client, such as a password; "" selects all.
func (p *Proxy) HoldRequests(client string) {
	p.setHold(&hold{[]direction{toUpstream}, []string{client}, make(chan struct{})})
}

// HoldResponses is HoldRequests for the other direction.
func (p *Proxy) HoldResponses(client string) {
	p.setHold(&hold{[]direction{toClient}, []string{client}, make(chan struct{})})
}

// HoldBoth stops both directions, for several clients.
func (p *Proxy) HoldBoth(clients ...string) {
	p.setHold(&hold{[]direction{toUpstream, toClient}, clients, make(chan struct{})})
}

// Release delivers the held data late, as TCP does when a partition heals.
func (p *Proxy) Release() { p.setHold(nil) }

func (p *Proxy) setHold(h *hold) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held != nil {
		close(p.held.released)
	}
	p.held = h
}

// awaitRelease returns when data may be forwarded.
func (p *Proxy) awaitRelease(l *link, dir direction, data []byte) {
	p.mu.Lock()
	if dir == toUpstream {
		l.greeting = append(l.greeting, data[:min(len(data), greetingBytes-len(l.greeting))]...)
	}
	h := p.held
	isClient := func(name string) bool { return bytes.Contains(l.greeting, []byte(name)) }
	held := h != nil && slices.Contains(h.dirs, dir) && slices.ContainsFunc(h.clients, isClient)
	p.mu.Unlock()
	if held {
		<-h.released
	}
}
