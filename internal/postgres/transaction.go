package postgres

import (
	"cmp"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/postgres/command"
	"github.com/korvet-io/korvet/internal/postgres/settings"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

// transaction is the state that drivers expect after BEGIN. It holds no snapshot, since each query sees the tables as
// they are at its start. What a transaction changes is the session's settings, and how long portals live.
type transaction struct {
	state      transactionState
	before     settings.Settings
	savepoints []savepoint
	began      time.Time // zero until BEGIN or the first query
}

type transactionState int

const (
	idle   transactionState = iota // no BEGIN: the statements up to the next prompt form one transaction
	open                           // after BEGIN
	failed                         // after an error, until ROLLBACK
)

func (s transactionState) status() byte { return "ITE"[s] }

type savepoint struct {
	name     string
	settings settings.Settings
}

func (s savepoint) size() int { return itemBytes + len(s.name) + s.settings.Bytes() }

var errFailedTransaction = sqlstate.New(sqlstate.InFailedTransaction,
	"current transaction is aborted, commands ignored until end of transaction block")

// checkAllowed returns why a command cannot run in the transaction's state, or nil.
func (t *transaction) checkAllowed(cmd *command.Command) error {
	mayRecover := slices.Contains([]command.Kind{command.Commit, command.Rollback, command.RollbackTo, command.Empty}, cmd.Kind)
	if t.state == failed && !mayRecover {
		return errFailedTransaction
	}
	return nil
}

// runTransactionCommand returns the tag of the completed command.
func (c *session) runTransactionCommand(cmd *command.Command) (tag string, _ error) {
	t := &c.transaction
	switch {
	case cmd.Kind == command.Begin:
		if t.state == open {
			c.warn(sqlstate.New(sqlstate.ActiveTransaction, "there is already a transaction in progress"))
		}
		t.state = open
		t.began = cmp.Or(t.began, time.Now().Truncate(time.Microsecond))
		return cmd.Tag, c.setIsolation(cmd.Isolation)
	case cmd.Kind == command.Commit || cmd.Kind == command.Rollback:
		return c.endBlock(cmd), nil
	case t.state == idle:
		return "", errNoBlock(cmd.Tag)
	case cmd.Kind == command.Savepoint:
		saved := savepoint{cmd.Name, c.settings}
		if err := c.memory.take(saved.size()); err != nil {
			return "", err
		}
		t.savepoints = append(t.savepoints, saved)
		return cmd.Tag, nil
	}
	return cmd.Tag, c.leaveSavepoint(cmd)
}

func errNoBlock(statement string) error {
	return sqlstate.New(sqlstate.NoActiveTransaction, "%s can only be used in transaction blocks", statement)
}

// setIsolation warns of a level that korvet does not have. level may be empty.
func (c *session) setIsolation(level string) error {
	if level == "" {
		return nil
	}
	return c.set("transaction_isolation", []string{level}, true)
}

func (c *session) endBlock(cmd *command.Command) (tag string) {
	if c.transaction.state == idle {
		c.warn(sqlstate.New(sqlstate.NoActiveTransaction, "there is no transaction in progress"))
	}
	commits := cmd.Kind == command.Commit && c.transaction.state != failed
	c.endTransaction(commits)
	if cmd.Chains {
		c.transaction.state = open
	}

	if commits {
		return "COMMIT"
	}
	return "ROLLBACK"
}

func (c *session) leaveSavepoint(cmd *command.Command) error {
	t := &c.transaction
	for i, saved := range slices.Backward(t.savepoints) {
		switch {
		case saved.name != cmd.Name:
			continue
		case cmd.Kind == command.Release:
			c.keepSavepoints(i)
		default:
			c.keepSavepoints(i + 1)
			c.settings = saved.settings
			t.state = open
		}
		return nil
	}
	return sqlstate.New(sqlstate.InvalidSavepoint, "savepoint %q does not exist", cmd.Name)
}

func (c *session) keepSavepoints(count int) {
	t := &c.transaction
	for _, saved := range t.savepoints[count:] {
		c.memory.giveBack(saved.size())
	}
	t.savepoints = slices.Delete(t.savepoints, count, len(t.savepoints))
}

func (c *session) failTransaction() {
	if c.transaction.state == idle {
		c.endTransaction(false)
		return
	}
	c.transaction.state = failed
}

func (c *session) endTransaction(commits bool) {
	c.closePortals(func(p *portal) bool { return !p.isHeld })
	c.keepSavepoints(0)

	if commits {
		c.settings = c.settings.Committed()
	} else {
		c.settings = c.transaction.before
	}
	c.transaction = transaction{before: c.settings}
}
