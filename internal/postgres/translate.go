package postgres

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/catalog"
	"github.com/korvet-io/korvet/internal/postgres/settings"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
	"github.com/korvet-io/korvet/internal/security"
)

// ViewTranslator returns viewcatalog.Settings.Translate for a database. A view is compiled as in a new session of its reader.
func ViewTranslator(
	database string, tables catalog.Source,
) func(context.Context, *viewcatalog.Reader, *views.View) (*viewcatalog.Translation, error) {
	relations := catalog.New(tables)
	return func(ctx context.Context, r *viewcatalog.Reader, v *views.View) (*viewcatalog.Translation, error) {
		user := security.CallerFrom(ctx).Principal.Name()
		about := catalog.Session{
			Database: database, User: user, ReadViews: func(viewcatalog.Use) (*viewcatalog.Reader, error) { return r, nil },
		}
		about.Settings, _, _ = settings.For(user).Set("timezone", []string{r.Zone.String()}, false) // The zone is a session's, or UTC.

		now := time.Now().Truncate(time.Microsecond)
		env := &builtin.Env{Zone: r.Zone, TransactionStart: now, StatementStart: now, InlinesVariables: true}
		reading := relations.Read(ctx, about, env, catalog.Statement{Use: catalog.ToTranslate})
		view, definition := reading.Define(v)
		sql, err := view.Translate(env)
		if err != nil {
			return nil, translationError(v.Query, reading.Explain(err))
		}
		return &viewcatalog.Translation{SQL: sql, Tables: reading.Tables, Uses: definition.Uses, IsVolatile: env.IsVolatile}, nil
	}
}

// translationError words the compiler's error as the engine would. sqlstate.From finds its code in the cause.
func translationError(query string, err error) error {
	if _, isWorded := errors.AsType[*engine.Error](err); isWorded {
		return err
	}
	wrong, ok := errors.AsType[*sqlstate.Error](err)
	if !ok {
		return err
	}

	failed := &engine.Error{Kind: engine.Invalid, Message: strings.TrimSpace(wrong.Message + "\n" + wrong.Hint), Cause: wrong}
	if wrong.Position > 0 {
		characters := []rune(query)
		failed.Position = result.PositionIn(query, len(string(characters[:min(wrong.Position-1, len(characters))])))
	}
	return failed
}
