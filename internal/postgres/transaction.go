package postgres

import (
	"cmp"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/postgres/command"
	"github.com/korvet-io/korvet/internal/postgres/settings"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
)

// transaction is the state that drivers expect after BEGIN. It holds no snapshot, since each query sees the tables as
// they are at its start. What a transaction changes is the views, the session's settings, and how long portals live.
type transaction struct {
	state      transactionState
	before     settings.Settings
	savepoints []savepoint
	began      time.Time // zero until BEGIN or the first query

	draft      viewcatalog.Draft
	draftBytes int // counted in the session's memory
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
	draft    viewcatalog.Draft
}

func (s savepoint) size() int { return itemBytes + len(s.name) + s.settings.Bytes() + s.draft.Bytes() }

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
		return cmd.Tag, c.setModes(cmd.Modes, true)
	case cmd.Kind == command.Commit || cmd.Kind == command.Rollback:
		return c.endBlock(cmd)
	case t.state == idle:
		return "", errNoBlock(cmd.Tag)
	case cmd.Kind == command.Savepoint:
		saved := savepoint{cmd.Name, c.settings, t.draft}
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

// setModes sets those of this transaction if isLocal, and otherwise of the later ones. It warns of an isolation level that
// korvet does not have.
func (c *session) setModes(modes command.Modes, isLocal bool) error {
	prefix := "default_"
	if isLocal {
		prefix = ""
	}

	var err error
	if modes.Isolation != "" {
		err = c.set(prefix+"transaction_isolation", []string{modes.Isolation}, isLocal)
	}
	if modes.ReadOnly != "" && err == nil {
		err = c.set(prefix+"transaction_read_only", []string{modes.ReadOnly}, isLocal)
	}
	return err
}

func (c *session) endBlock(cmd *command.Command) (tag string, _ error) {
	if c.transaction.state == idle {
		c.warn(sqlstate.New(sqlstate.NoActiveTransaction, "there is no transaction in progress"))
	}

	tag = "ROLLBACK"
	commits := cmd.Kind == command.Commit && c.transaction.state != failed
	if commits {
		tag = "COMMIT"
		if err := c.commitViews(); err != nil {
			c.endTransaction(false)
			return "", err
		}
	}

	_, readOnly, _ := c.settings.Get("transaction_read_only")
	c.endTransaction(commits)
	if !cmd.Chains {
		return tag, nil
	}
	c.transaction.state = open
	return tag, c.setModes(command.Modes{ReadOnly: readOnly}, true)
}

// commitImplicitly stores the changes of a transaction without BEGIN. The next prompt ends that transaction.
func (c *session) commitImplicitly() error {
	if c.transaction.state != idle {
		return nil
	}
	return c.commitViews()
}

// setDraft changes nothing if there is no memory for the draft.
func (c *session) setDraft(draft viewcatalog.Draft) error {
	err := c.memory.resize(&c.transaction.draftBytes, draft.Bytes())
	if err == nil {
		c.transaction.draft = draft
	}
	return err
}

func (c *session) discardDraft() { _ = c.setDraft(viewcatalog.Draft{}) } // It needs no memory.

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
			return c.setDraft(saved.draft)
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
	c.discardDraft()

	if commits {
		c.settings = c.settings.Committed()
	} else {
		c.settings = c.transaction.before
	}
	c.transaction = transaction{before: c.settings}
}
