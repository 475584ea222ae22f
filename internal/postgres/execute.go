package postgres

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/korvet-io/korvet/internal/postgres/command"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

func (c *session) executeNamed(m *pgproto3.Execute) error {
	describes := c.owesDescription
	c.owesDescription = false
	p, err := c.findPortal(m.Portal)
	if err != nil {
		return err
	}

	if describes && !hasResult(&p.statement.command) {
		c.send(&pgproto3.NoData{})
	}
	return c.execute(p, max(int64(int32(m.MaxRows)), 0), describes)
}

func hasResult(cmd *command.Command) bool {
	return slices.Contains([]command.Kind{command.Query, command.Fetch, command.Show, command.ShowViews}, cmd.Kind)
}

// execute runs a portal, or lets it go on. It sends at most maxRows rows unless that is 0, and before them their
// description if describes is set.
func (c *session) execute(p *portal, maxRows int64, describes bool) error {
	cmd := &p.statement.command
	if err := c.checkRunnable(cmd); err != nil {
		return err
	}

	switch cmd.Kind {
	case command.Empty:
		c.send(&pgproto3.EmptyQueryResponse{})
		return nil
	case command.Query:
		return c.executeQuery(p, maxRows, describes)
	case command.Fetch:
		return c.fetch(p, describes)
	case command.Show, command.ShowViews:
		return c.show(p, describes)
	case command.Copy:
		return c.copyOut(p)
	}

	tag, err := c.runCommand(p)
	if err == nil && p.endsScript { // As in PostgreSQL, a commit that fails takes the place of the last tag.
		err = c.commitImplicitly()
	}
	if err == nil {
		c.complete(tag)
	}
	return err
}

func (c *session) complete(tag string) { c.send(&pgproto3.CommandComplete{CommandTag: []byte(tag)}) }

func (c *session) executeQuery(p *portal, maxRows int64, describes bool) error {
	rows, err := c.sendResult(p, p, maxRows, describes)
	tag := p.statement.command.Tag
	switch {
	case err != nil:
	case p.state == running:
		c.send(&pgproto3.PortalSuspended{})
	case tag == "SELECT":
		c.complete(fmt.Sprint(tag, " ", rows))
	default:
		c.complete(tag)
	}
	return err
}

// fetch sends all the rows that the statement asks for, whatever limit the message has.
func (c *session) fetch(p *portal, describes bool) error {
	cursor, err := c.findCursor(p.statement.command.Name)
	if err != nil {
		return err
	}

	rows, err := c.sendResult(p, cursor, p.statement.command.Rows, describes)
	if err == nil {
		c.complete(fmt.Sprint("FETCH ", rows))
	}
	return err
}

func (c *session) findCursor(name string) (*portal, error) {
	p, err := c.findPortal(name)
	if err == nil && p.statement.command.Kind != command.Query {
		return nil, sqlstate.New(sqlstate.NotInPrerequisiteState, "portal %q is not a query", name)
	}
	return p, err
}

// findColumns describes a portal without running it.
func (c *session) findColumns(ctx context.Context, p *portal) (err error) {
	cmd := &p.statement.command
	if err := c.transaction.checkAllowed(cmd); err != nil || p.columns != nil {
		return err
	}

	switch cmd.Kind {
	case command.Query:
		p.columns, err = c.describeQuery(ctx, p)
	case command.Declare: // It has no result, but parameters.
		_, err = c.describeQuery(ctx, p)
	case command.Show, command.ShowViews:
		p.columns, _, err = c.shownRows(ctx, cmd)
	case command.Fetch:
		var cursor *portal
		cursor, err = c.findCursor(cmd.Name)
		if err == nil {
			err = c.findColumns(ctx, cursor)
			p.columns = cursor.columns
		}
	}
	return cmp.Or(err, c.recount(p))
}

// runCommand runs a statement without a result, and returns its tag.
func (c *session) runCommand(p *portal) (tag string, err error) {
	cmd := &p.statement.command
	switch cmd.Kind {
	case command.Begin, command.Commit, command.Rollback, command.Savepoint, command.Release, command.RollbackTo:
		return c.runTransactionCommand(cmd)
	case command.Set, command.Reset:
		err = c.set(cmd.Name, cmd.Values, cmd.IsLocal)
	case command.SetTransaction:
		err = c.setModes(cmd.Modes, cmd.IsLocal)
	case command.ChangeViews:
		err = c.changeViews(p)
	case command.Declare:
		err = c.declare(p)
	case command.Close:
		err = c.closeCursor(cmd.Name)
	case command.Deallocate:
		err = c.deallocate(cmd.Name)
	case command.DiscardAll:
		c.settings = c.settings.ResetAll()
		c.closePortals(everyPortal)
		err = c.deallocate("")
	}
	return cmd.Tag, err
}

// set resets all settings if the name is empty.
func (c *session) set(name string, values []string, isLocal bool) error {
	if name == "" {
		c.settings = c.settings.ResetAll()
		return nil
	}

	changed, warning, err := c.settings.Set(name, values, isLocal)
	if err != nil {
		return err
	}
	if warning != nil {
		c.warn(warning)
	}
	c.settings = changed
	return nil
}

func (c *session) show(p *portal, describes bool) error {
	var rows [][][]byte
	err := c.interruptible(func(ctx context.Context) (err error) {
		p.columns, rows, err = c.shownRows(ctx, &p.statement.command)
		return err
	})
	if err != nil {
		return err
	}

	if err := c.recount(p); err != nil {
		return err
	}
	if describes {
		if err := c.sendDescription(p); err != nil {
			return err
		}
	}

	for _, row := range rows {
		values, err := c.encodeTexts(row...)
		if err != nil {
			return err
		}
		c.send(&pgproto3.DataRow{Values: values}) // The binary form of a text is the same.
	}
	c.complete("SHOW")
	return nil
}

func (c *session) shownRows(ctx context.Context, cmd *command.Command) (columns []column, rows [][][]byte, _ error) {
	if cmd.Kind == command.ShowViews {
		return c.viewRows(ctx)
	}
	return c.settingRows(cmd.Name)
}

// settingRows returns the result of SHOW, for all settings if the name is empty.
func (c *session) settingRows(name string) (columns []column, rows [][][]byte, _ error) {
	if name != "" {
		spelled, value, err := c.settings.Get(name)
		if err != nil {
			return nil, nil, err
		}
		return []column{{spelled, types.Text}}, [][][]byte{{[]byte(value)}}, nil
	}

	for _, name := range slices.Sorted(maps.Keys(c.settings.All())) {
		spelled, value, _ := c.settings.Get(name)
		rows = append(rows, [][]byte{[]byte(spelled), []byte(value), nil})
	}
	return []column{{"name", types.Text}, {"setting", types.Text}, {"description", types.Text}}, rows, nil
}

// declare checks the cursor's query, which runs at the first FETCH.
func (c *session) declare(p *portal) error {
	query := *p.statement
	query.command.Kind, query.command.Tag = command.Query, "SELECT"
	query.holders = 0
	query.bytes = 0
	if c.transaction.state == idle && !query.command.IsHeld {
		return errNoBlock("DECLARE CURSOR")
	}

	cursor := &portal{statement: &query, parameters: p.parameters, parameterFormats: p.parameterFormats, isHeld: query.command.IsHeld}
	if err := c.interruptible(func(ctx context.Context) error { return c.findColumns(ctx, cursor) }); err != nil {
		return err
	}
	return c.addPortal(query.command.Name, cursor)
}

// closeCursor closes all cursors if the name is empty.
func (c *session) closeCursor(name string) error {
	if name == "" {
		c.closePortals(everyPortal)
		return nil
	}
	_, err := c.findPortal(name)
	c.closePortal(name)
	return err
}

// deallocate closes all statements with a name if the name is empty.
func (c *session) deallocate(name string) error {
	if name != "" {
		_, err := c.findStatement(name)
		c.closeStatement(name)
		return err
	}

	for name := range c.statements {
		if name != "" {
			c.closeStatement(name)
		}
	}
	return nil
}
