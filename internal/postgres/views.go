package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"sync"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/postgres/settings"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
	"github.com/korvet-io/korvet/internal/query/viewsql"
)

var errNoViews = sqlstate.New(sqlstate.FeatureNotSupported, "this server has no views")

// viewReaders returns catalog.Session.ReadViews for one compilation. All its readers see the same views.
func (c *session) viewReaders(ctx context.Context) func(viewcatalog.Use) (*viewcatalog.Reader, error) {
	current := sync.OnceValues(func() (views.Set, error) {
		if c.server.opt.Views == nil {
			return nil, nil
		}
		return c.server.opt.Views().Views(ctx, c.transaction.draft)
	})

	return func(use viewcatalog.Use) (*viewcatalog.Reader, error) {
		set, err := current()
		if err != nil || len(set) == 0 {
			return nil, err
		}

		r, err := c.server.opt.Views().Read(ctx, set, use)
		if err != nil {
			return nil, err
		}
		r.Zone = c.settings.Zone()
		return r, nil
	}
}

// changeViews runs a statement about views in the transaction's draft.
func (c *session) changeViews(p *portal) error {
	s := p.statement.command.View
	if err := c.checkMayChange(s); err != nil {
		return err
	}

	return c.interruptible(func(ctx context.Context) error {
		draft, notices, err := c.server.opt.Views().Apply(ctx, c.transaction.draft, s, views.PostgreSQL)
		if err != nil {
			return c.changeError(p, err)
		}
		for _, notice := range notices {
			c.notify(notice)
		}
		return c.setDraft(draft)
	})
}

func (c *session) checkMayChange(s *viewsql.Statement) error {
	switch {
	case c.settings.IsReadOnly():
		return sqlstate.New(sqlstate.ReadOnlyTransaction, "cannot execute %s in a read-only transaction", s.Tag)
	case s.Action == viewsql.Create && c.settings.Schema() == settings.CopiedSchema:
		return sqlstate.New(sqlstate.InvalidSchemaName, "cannot create a view while search_path selects the schema %s", settings.CopiedSchema).
			WithHint("Run SET search_path = public. A view can name a copied table with its schema, as in copied.trips.")
	case c.server.opt.Views == nil:
		return errNoViews
	}
	return nil
}

// changeError keeps an error's position only if that is in the client's text, and not in the query of a stored view.
func (c *session) changeError(p *portal, err error) error {
	worded := c.queryError(p, err)
	action := p.statement.command.View.Action
	if action == viewsql.DropIndex && errors.Is(err, viewcatalog.ErrMissing) {
		worded.Code = sqlstate.UndefinedObject
	}

	failed, ok := errors.AsType[*engine.Error](err)
	if ok && failed.Position != nil && action == viewsql.Create {
		worded.Position = p.statement.command.Preceding + failed.Position.Offset + 1
	}
	return worded
}

// commitViews stores the transaction's draft, which is gone afterwards even if that fails.
func (c *session) commitViews() error {
	draft := c.transaction.draft
	if draft.IsEmpty() {
		return nil
	}
	defer c.discardDraft()

	err := c.interruptible(func(ctx context.Context) error { return c.server.opt.Views().Commit(ctx, draft) })
	if err == nil {
		return nil
	}
	worded := wordError(err)
	if worded.Code == sqlstate.QueryCanceled && worded.Hint == "" {
		worded.Hint = "If the changes were stored by then, they stay, and the broker goes on refreshing the views."
	}
	return worded
}

// viewRows returns the result of SHOW VIEWS.
func (c *session) viewRows(ctx context.Context) (columns []column, rows [][][]byte, _ error) {
	if c.server.opt.Views == nil {
		return nil, nil, errNoViews
	}
	table, err := c.server.opt.Views().Show(ctx)
	if err != nil {
		return nil, nil, err
	}

	for _, shown := range table.Columns {
		columns = append(columns, column{shown.Name, types.Text})
	}
	for _, encoded := range table.Rows {
		var texts []*string
		if err := json.Unmarshal(encoded, &texts); err != nil {
			return nil, nil, err
		}

		row := make([][]byte, len(texts))
		for i, text := range texts {
			if text != nil {
				row[i] = []byte(sqlstate.Clean(*text))
			}
		}
		rows = append(rows, row)
	}
	return columns, rows, nil
}

// viewErrors has the codes for the causes of errors about views.
var viewErrors = map[error]sqlstate.Code{
	viewcatalog.ErrExists:    sqlstate.DuplicateTable,
	viewcatalog.ErrMissing:   sqlstate.UndefinedTable,
	viewcatalog.ErrWrongKind: sqlstate.WrongObjectType,
	viewcatalog.ErrInUse:     sqlstate.DependentObjectsExist,
	viewcatalog.ErrBadValue:  sqlstate.InvalidParameterValue,
	viewcatalog.ErrConflict:  sqlstate.SerializationFailure,
	viewcatalog.ErrNotFilled: sqlstate.NotInPrerequisiteState,
	views.ErrTooMany:         sqlstate.ProgramLimitExceeded,
}

// wordError is sqlstate.From with the codes for views. The caller may change its result.
func wordError(err error) *sqlstate.Error {
	worded := *sqlstate.From(err)
	for cause, code := range viewErrors {
		if errors.Is(err, cause) {
			worded.Code = code
		}
	}
	return &worded
}
