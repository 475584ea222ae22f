package postgres

import (
	"context"

	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

const (
	// freeBytes of each connection are not counted, so that others cannot keep it from running small queries.
	freeBytes = 64 << 10
	// itemBytes is about the size of a statement, a portal or a savepoint, apart from its texts.
	itemBytes = 512
	// columnBytes is about the size of a column's description, or of a parameter apart from its value.
	columnBytes = 160
	// lexedBytes is about the memory for each byte of a query while it is parsed or compiled.
	lexedBytes = 64
)

var errNoMemory = sqlstate.New(sqlstate.OutOfMemory, "the broker has no more memory for statements, portals and parameters").
	WithHint("Close the prepared statements and cursors that you no longer need, or raise korvet.memory-budget.")

// account counts what a connection keeps in the broker's memory. One connection gets at most half of the server's.
type account struct {
	server *Server
	bytes  int64
}

// take returns errNoMemory, or else the bytes must be given back.
func (a *account) take(bytes int) error {
	after := a.bytes + int64(bytes)
	if after > a.server.opt.MemoryBytes/2 || !a.server.memory.TryAcquire(counted(after)-counted(a.bytes)) {
		return errNoMemory
	}
	a.bytes = after
	return nil
}

func (a *account) giveBack(bytes int) {
	after := a.bytes - int64(bytes)
	a.server.memory.Release(counted(a.bytes) - counted(after))
	a.bytes = after
}

// resize changes the bytes that are counted for one item. After errNoMemory they are unchanged.
func (a *account) resize(item *int, bytes int) error {
	if bytes < *item {
		a.giveBack(*item - bytes)
	} else if err := a.take(bytes - *item); err != nil {
		return err
	}
	*item = bytes
	return nil
}

func counted(bytes int64) int64 { return max(bytes-freeBytes, 0) }

// smallQueryBytes is the size of a text up to which its tree and the stack for reading it are always small.
const smallQueryBytes = 16 << 10

// compilationRoom is one compilation's claim to one of the server's slots for large ones.
type compilationRoom struct {
	ctx    context.Context
	slots  *semaphore.Weighted
	isHeld bool
}

func (r *compilationRoom) await() error {
	r.isHeld = r.isHeld || r.slots.Acquire(r.ctx, 1) == nil
	return context.Cause(r.ctx)
}

func (r *compilationRoom) release() {
	if r.isHeld {
		r.slots.Release(1)
	}
}
