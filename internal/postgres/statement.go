package postgres

import (
	"context"
	"slices"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/korvet-io/korvet/internal/postgres/command"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/query/engine"
)

// statement is a prepared statement. It holds no plan: each run compiles it with its parameters.
type statement struct {
	command command.Command
	// parameterOIDs has 0 for a type that is unknown.
	parameterOIDs []uint32
	// columns are those that the client was last told, and by which it reads later results. They are nil before that.
	columns []column

	// holders counts the name and the portals that keep the statement. A portal can outlast the name.
	holders int
	bytes   int // counted in the session's memory while there are holders
}

func (s *statement) size() int {
	return itemBytes + s.command.Bytes() + 4*len(s.parameterOIDs) + sizeOf(s.columns)
}

// hold counts a statement's memory until its last holder has released it.
func (c *session) hold(s *statement) error {
	if err := c.memory.resize(&s.bytes, s.size()); err != nil {
		return err
	}
	s.holders++
	return nil
}

func (c *session) release(s *statement) {
	s.holders--
	if s.holders == 0 {
		c.memory.giveBack(s.bytes)
		s.bytes = 0
	}
}

// parseText returns at least one command.
func (c *session) parseText(text string) ([]command.Command, error) {
	switch {
	case len(text) > engine.MaxQueryBytes:
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "the query is longer than %d KiB", engine.MaxQueryBytes>>10).
			WithHint("Pass many values as one parameter, as in id = ANY($1).")
	case !utf8.ValidString(text):
		return nil, sqlstate.New(sqlstate.CharacterNotInRepertoire, `invalid byte sequence for encoding "UTF8"`)
	}

	bytes := max(len(text)*lexedBytes-idleBytes, 0)
	if err := c.memory.take(bytes); err != nil {
		return nil, err
	}
	defer c.memory.giveBack(bytes)

	commands := command.Parse(text)
	if len(commands) == 0 {
		commands = []command.Command{{Kind: command.Empty}}
	}
	return commands, nil
}

// runScript handles the simple protocol's one message.
func (c *session) runScript(text string) error {
	commands, err := c.parseText(text)
	if err != nil {
		return err
	}
	c.closePortal("")

	for i, cmd := range commands {
		if cmd.Parameters > 0 {
			return sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", cmd.Parameters)
		}

		p := &portal{statement: &statement{command: cmd}, endsScript: i == len(commands)-1}
		err := c.execute(p, 0, true)
		p.stop()
		if err != nil {
			return err
		}
	}
	return c.commitImplicitly()
}

func (c *session) parse(m *pgproto3.Parse) error {
	commands, err := c.parseText(m.Query)
	switch {
	case err != nil:
		return err
	case len(commands) > 1:
		return sqlstate.New(sqlstate.SyntaxError, "cannot insert multiple commands into a prepared statement")
	case m.Name != "" && c.statements[m.Name] != nil:
		return sqlstate.New(sqlstate.DuplicateStatement, "prepared statement %.100q already exists", m.Name)
	}

	s := &statement{command: commands[0]}
	if err := c.checkRunnable(&s.command); err != nil {
		return err
	}
	s.parameterOIDs = make([]uint32, max(len(m.ParameterOIDs), s.command.Parameters))
	for i, oid := range m.ParameterOIDs {
		if oid != pgtype.UnknownOID {
			s.parameterOIDs[i] = oid
		}
	}

	c.closeStatement(m.Name)
	if err := c.memory.take(len(m.Name)); err != nil {
		return err
	}
	if err := c.hold(s); err != nil {
		c.memory.giveBack(len(m.Name))
		return err
	}
	c.statements[m.Name] = s
	c.send(&pgproto3.ParseComplete{})
	return nil
}

func (c *session) checkRunnable(cmd *command.Command) error {
	if err := c.transaction.checkAllowed(cmd); err != nil {
		return err
	}
	if cmd.Kind == command.Refused {
		return cmd.Refusal
	}
	return nil
}

func (c *session) findStatement(name string) (*statement, error) {
	s := c.statements[name]
	if s == nil {
		return nil, sqlstate.New(sqlstate.InvalidStatementName, "prepared statement %.100q does not exist", name)
	}
	return s, nil
}

func (c *session) closeStatement(name string) {
	if s := c.statements[name]; s != nil {
		c.memory.giveBack(len(name))
		c.release(s)
		delete(c.statements, name)
	}
}

// remember notes the columns that the client has been told, for as long as the statement is held.
func (c *session) remember(s *statement, columns []column) error {
	if s.holders == 0 {
		return nil
	}

	if err := c.memory.resize(&s.bytes, s.size()-sizeOf(s.columns)+sizeOf(columns)); err != nil {
		return err
	}
	s.columns = columns
	return nil
}

func (c *session) describe(m *pgproto3.Describe) error {
	if m.ObjectType == 'S' {
		return c.describeStatement(m.Name)
	}

	p, err := c.findPortal(m.Name)
	if err != nil {
		return err
	}
	// Most drivers describe each portal just before they execute it. Running it then tells its columns too.
	if c.executesNext(m.Name) {
		c.owesDescription = true
		return nil
	}

	if err := c.interruptible(func(ctx context.Context) error { return c.findColumns(ctx, p) }); err != nil {
		return err
	}
	return c.sendDescription(p)
}

func (c *session) describeStatement(name string) error {
	s, err := c.findStatement(name)
	if err != nil {
		return err
	}

	p := &portal{statement: s}
	if err := c.interruptible(func(ctx context.Context) error { return c.findColumns(ctx, p) }); err != nil {
		return err
	}
	c.send(&pgproto3.ParameterDescription{ParameterOIDs: slices.Clone(s.parameterOIDs)})
	return c.sendDescription(p)
}

func (c *session) closeNamed(m *pgproto3.Close) {
	if m.ObjectType == 'S' {
		c.closeStatement(m.Name)
	} else {
		c.closePortal(m.Name)
	}
	c.send(&pgproto3.CloseComplete{})
}
