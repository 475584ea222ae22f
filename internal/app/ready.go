package app

import (
	"fmt"
	"slices"
	"strings"
	"sync"
)

// Kinds of reasons why a broker is not ready.
const (
	reasonStarting = iota
	reasonRedis
	reasonHalted
	reasonDirectory
	reasons
)

// readiness holds the reasons why the broker is not ready. It is safe for concurrent use.
type readiness struct {
	mu   sync.Mutex
	text [reasons]string
}

// set stores one reason, or clears it if text is "". It reports whether that reason was clear before.
func (r *readiness) set(which int, text string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := r.text[which]
	r.text[which] = text
	return before == ""
}

func (r *readiness) list() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(r.text[:]), func(text string) bool { return text == "" })
}

// health answers /readyz.
type health struct {
	*process
	objectStore *storeHealth
	current     func() *parts // returns nil until Redis was reached
}

// notes lists the current problems that do not keep the broker from being ready.
func (h health) notes() []string {
	var list []string
	if n := (gauges{h.current}).waitingPartitions(); n > 0 {
		list = append(list, fmt.Sprintf("%d partitions wait for the object store, "+
			"because Redis has lost all or part of their logs", n))
	}
	if h.objectStore.failing.Load() {
		list = append(list, "the object store is failing")
	}
	if problem := h.disk.Space().Problem(); problem != "" {
		list = append(list, problem)
	}
	p := h.current()
	if p == nil {
		return list
	}
	if p.declaring.Load() {
		list = append(list, "declared topics or their tables are not created yet: see the log")
	}
	if down := p.localStore.Unavailable(); len(down) > 0 && h.cfg.Messages.Cluster {
		list = append(list, "Redis shards are unavailable, and so are their partitions: "+strings.Join(down, ", "))
	}
	list = slices.Concat(list, p.members.notes(), p.memoryNotes())
	return slices.Concat(list, p.replicaNotes(), p.rewindNotes(), p.aclFailure(), p.workerFailure())
}

// workerFailure returns one line if this process's storage worker keeps failing.
func (p *parts) workerFailure() []string {
	if p.worker != nil {
		if err := p.worker.storage.Failing(); err != nil {
			return []string{"the storage worker keeps failing: " + err.Error()}
		}
	}
	return nil
}

// notReady lists why clients cannot be served at the moment.
func (h health) notReady() []string {
	why := append(h.memberProblems(), h.state.list()...)
	p := h.current()
	if p == nil {
		return why
	}
	if halted := p.guards.halted(); halted != nil {
		return append(why, halted...)
	}
	if !p.localStore.Available() {
		why = append(why, "the Redis for messages is unreachable")
	}
	if !p.store.Healthy() {
		why = append(why, "the Redis for metadata is unreachable")
	}
	if p.store.Cluster.CutOff() {
		why = append(why, "this broker is cut off from Redis or from most of its servers, and sends clients to the others")
	}
	if conflict := p.store.Cluster.AddressConflict(); conflict != nil {
		why = append(why, conflict.Error())
	} else if p.store.Cluster.OnStandby() {
		why = append(why, "this broker leaves its partitions and groups to the healthy members")
	}
	if p.kafka == nil { // a broker still serves its clients
		why = append(why, p.workerFailure()...)
	}
	return why
}
