package postgres

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/korvet-io/korvet/internal/postgres/settings"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/security"
)

// session is a connection after its login. It holds no DuckDB process: each query borrows one from the engine. One
// goroutine serves it, and others may only call end and cancelStatement.
type session struct {
	*wire
	server   *Server
	identity *security.Identity
	user     string // as the client has named it
	key      pgproto3.BackendKeyData
	memory   account

	settings    settings.Settings
	reported    *settings.Settings // what the client has been told; nil at first
	transaction transaction
	statements  map[string]*statement
	portals     map[string]*portal

	// skipsUntilSync is set after an error in the extended protocol.
	skipsUntilSync bool
	// owesDescription is set if the client has asked for the description of the portal that it executes next.
	owesDescription bool
	// interrupt stops the statement that runs. It is nil between statements.
	interrupt atomic.Pointer[context.CancelCauseFunc]
}

func newSession(s *Server, w *wire, identity *security.Identity, user string) *session {
	return &session{
		wire: w, server: s, identity: identity, user: user, key: pgproto3.BackendKeyData{SecretKey: make([]byte, 4)},
		memory: account{server: s}, statements: map[string]*statement{}, portals: map[string]*portal{},
	}
}

// serve returns the reason why the connection ends.
func (c *session) serve() error {
	defer c.server.unregister(c)
	defer func() {
		c.closePortals(everyPortal)
		c.memory.giveBack(int(c.memory.bytes))
	}()

	c.send(&c.key)
	c.becomeReady()
	for {
		if err := c.serveMessage(); err != nil {
			return err
		}
	}
}

// serveMessage sends the errors after which the connection goes on, and returns the others.
func (c *session) serveMessage() error {
	kind, length, err := c.readHeader()
	if err != nil {
		return err
	}
	message := newMessage(kind)
	switch {
	case kind == 'X':
		return errClientGone
	case message == nil:
		return sqlstate.New(sqlstate.ProtocolViolation, "invalid frontend message type %d", kind)
	case c.skipsUntilSync && kind != 'S':
		return c.skipBody(length)
	}

	// A small message is not counted, so that a connection without memory can still close its statements.
	countedBytes := max(length-idleBytes, 0)
	if refusal := c.takeMessageMemory(countedBytes); refusal != nil {
		err := c.skipBody(length)
		c.finishMessage(kind, refusal)
		return err
	}
	defer c.memory.giveBack(countedBytes)

	body, err := c.readBody(length)
	if err != nil {
		return err
	}
	if err := decode(message, body); err != nil {
		return err
	}
	c.finishMessage(kind, c.handle(message))
	return nil
}

func newMessage(kind byte) pgproto3.FrontendMessage {
	switch kind {
	case 'Q':
		return &pgproto3.Query{}
	case 'P':
		return &pgproto3.Parse{}
	case 'B':
		return &pgproto3.Bind{}
	case 'D':
		return &pgproto3.Describe{}
	case 'E':
		return &pgproto3.Execute{}
	case 'C':
		return &pgproto3.Close{}
	case 'H':
		return &pgproto3.Flush{}
	case 'S':
		return &pgproto3.Sync{}
	case 'd', 'c', 'f': // A client may send its rows before it learns that COPY was refused. They are ignored.
		return &pgproto3.CopyData{}
	}
	return nil
}

func (c *session) takeMessageMemory(bytes int) error {
	if bytes > maxMessageBytes {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the message is larger than %d MiB", maxMessageBytes>>20)
	}
	return c.memory.take(bytes)
}

func (c *session) skipBody(length int) error {
	if _, err := c.input.Discard(length); err != nil {
		return errClientGone
	}
	return nil
}

func (c *session) handle(message pgproto3.FrontendMessage) error {
	if err := c.decodeTexts(message); err != nil {
		return err
	}

	switch m := message.(type) {
	case *pgproto3.Query:
		return c.runScript(m.String)
	case *pgproto3.Sync:
		return c.commitImplicitly()
	case *pgproto3.Parse:
		return c.parse(m)
	case *pgproto3.Bind:
		return c.bind(m)
	case *pgproto3.Describe:
		return c.describe(m)
	case *pgproto3.Execute:
		return c.executeNamed(m)
	case *pgproto3.Close:
		c.closeNamed(m)
	case *pgproto3.Flush:
		c.flushAndIdle()
	}
	return nil
}

// finishMessage reports a message's error, and prompts the client after the messages that call for that.
func (c *session) finishMessage(kind byte, err error) {
	if c.ctx.Err() != nil { // The client gets the cause of the end instead.
		return
	}

	if err != nil {
		c.send(c.encodeReport(sqlstate.From(err), "ERROR"))
		c.flush() // A Flush that follows would be skipped.
		c.failTransaction()
		c.skipsUntilSync = true
	}
	if kind == 'Q' || kind == 'S' {
		c.skipsUntilSync = false
		c.becomeReady()
	}
}

func (c *session) becomeReady() {
	if c.transaction.state == idle {
		c.endTransaction(true)
	}
	for _, setting := range c.settings.Reported(c.reported) {
		c.send(&pgproto3.ParameterStatus{Name: setting[0], Value: c.settings.Encoding().EncodeMessage(sqlstate.Clean(setting[1]))})
	}
	c.reported = new(c.settings)

	c.send(&pgproto3.ReadyForQuery{TxStatus: c.transaction.state.status()})
	c.flushAndIdle()
}

func (c *session) warn(warning *sqlstate.Error) {
	if c.settings.ShowsWarnings() {
		c.send((*pgproto3.NoticeResponse)(c.encodeReport(warning, "WARNING")))
	}
}

func (c *session) notify(message string) {
	if c.settings.ShowsNotices() {
		c.send((*pgproto3.NoticeResponse)(c.encodeReport(sqlstate.New(sqlstate.Success, "%s", message), "NOTICE")))
	}
}

// interruptible runs work that waits for the engine. Its context ends with a cancel request, with statement_timeout,
// and with the connection.
func (c *session) interruptible(work func(context.Context) error) error {
	ctx, interrupt := context.WithCancelCause(c.ctx)
	defer interrupt(nil)
	c.interrupt.Store(&interrupt)
	defer c.interrupt.Store(nil)
	defer c.watchClient()()

	if timeout := c.settings.StatementTimeout(); timeout > 0 {
		timer := time.AfterFunc(timeout, func() {
			interrupt(sqlstate.New(sqlstate.QueryCanceled, "canceling statement due to statement timeout"))
		})
		defer timer.Stop()
	}

	err := work(ctx)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func (c *session) cancelStatement() {
	if interrupt := c.interrupt.Load(); interrupt != nil {
		(*interrupt)(sqlstate.New(sqlstate.QueryCanceled, "canceling statement due to user request"))
	}
}
