package postgres

import (
	"bytes"
	"context"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/query/engine"
)

// portal is a statement with the values of its parameters, and its result once it runs. A cursor is a portal too.
type portal struct {
	statement                       *statement
	parameters                      [][]byte // nil is NULL
	parameterFormats, resultFormats formats
	isHeld                          bool // it outlasts its transaction
	endsScript                      bool // it is the last statement of a message in the simple protocol
	bytes                           int  // counted in the session's memory; 0 unless the portal is among the session's

	state   portalState
	columns []column // nil if they are not known yet, or if there is no result
	// cursor and cancel are set while the state is running.
	cursor *engine.Cursor
	cancel context.CancelCauseFunc
}

type portalState int

const (
	ready portalState = iota
	running
	finished
	broken // by an error, so its rows are incomplete
)

// formats has no code if all values are text, one code for all values, or a code for each.
type formats []int16

func (f formats) isBinary(i int) bool {
	return len(f) > 0 && f[min(i, len(f)-1)] == pgtype.BinaryFormatCode
}

func (f formats) check(values int, what string) error {
	if len(f) > 1 && len(f) != values {
		return sqlstate.New(sqlstate.ProtocolViolation, "bind message has %d formats for %d %s", len(f), values, what)
	}
	for _, code := range f {
		if code != pgtype.TextFormatCode && code != pgtype.BinaryFormatCode {
			return sqlstate.New(sqlstate.InvalidParameterValue, "unsupported format code: %d", code)
		}
	}
	return nil
}

func (c *session) bind(m *pgproto3.Bind) error {
	s, err := c.findStatement(m.PreparedStatement)
	if err != nil {
		return err
	}
	if len(m.Parameters) != len(s.parameterOIDs) {
		return sqlstate.New(sqlstate.ProtocolViolation, "bind message supplies %d parameters, but prepared statement %.100q requires %d",
			len(m.Parameters), m.PreparedStatement, len(s.parameterOIDs))
	}

	p := &portal{statement: s, parameterFormats: m.ParameterFormatCodes, resultFormats: m.ResultFormatCodes}
	for _, value := range m.Parameters {
		p.parameters = append(p.parameters, bytes.Clone(value)) // It must not keep the whole message in memory.
	}
	if err := p.parameterFormats.check(len(p.parameters), "parameters"); err != nil {
		return err
	}
	if err := c.addPortal(m.DestinationPortal, p); err != nil {
		return err
	}
	c.send(&pgproto3.BindComplete{})
	return nil
}

// addPortal replaces the portal without a name, but no other.
func (c *session) addPortal(name string, p *portal) error {
	if name != "" && c.portals[name] != nil {
		return sqlstate.New(sqlstate.DuplicateCursor, "cursor %.100q already exists", name)
	}
	c.closePortal(name)

	if err := c.hold(p.statement); err != nil {
		return err
	}
	if err := c.memory.take(len(name) + p.size()); err != nil {
		c.release(p.statement)
		return err
	}
	p.bytes = p.size()
	c.portals[name] = p
	return nil
}

// size returns about how much memory the portal keeps, apart from its name and its statement.
func (p *portal) size() int {
	size := itemBytes + p.parameterBytes() + 2*len(p.parameterFormats) + 2*len(p.resultFormats)
	size += sizeOf(p.columns)
	if p.cursor != nil {
		size += p.cursor.BufferBytes()
	}
	return size
}

// recount counts what a portal has gained or lost by being described or run. If there is no memory for that, the portal
// gives it up, and cannot be run any further.
func (c *session) recount(p *portal) error {
	if p.bytes == 0 { // It ends with the current message.
		return nil
	}

	err := c.memory.resize(&p.bytes, p.size())
	if err != nil {
		p.stop()
		p.state = broken
		p.columns = nil
	}
	return err
}

func (p *portal) parameterBytes() (size int) {
	const sliceBytes = 32
	for _, value := range p.parameters {
		size += sliceBytes + len(value)
	}
	return size
}

func (c *session) findPortal(name string) (*portal, error) {
	p := c.portals[name]
	if p == nil {
		return nil, sqlstate.New(sqlstate.InvalidCursorName, "cursor %.100q does not exist", name)
	}
	return p, nil
}

func (c *session) closePortal(name string) {
	if p := c.portals[name]; p != nil {
		p.stop()
		c.memory.giveBack(len(name) + p.bytes)
		p.bytes = 0
		c.release(p.statement)
		delete(c.portals, name)
	}
}

func (c *session) closePortals(matches func(*portal) bool) {
	for name, p := range c.portals {
		if matches(p) {
			c.closePortal(name)
		}
	}
}

func everyPortal(*portal) bool { return true }

// stop ends the portal's query, if it runs.
func (p *portal) stop() {
	if p.cancel != nil {
		p.cancel(nil)
	}
	if p.cursor != nil {
		p.cursor.Close()
	}
	p.cursor, p.cancel = nil, nil
}
