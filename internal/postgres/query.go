package postgres

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/catalog"
	"github.com/korvet-io/korvet/internal/postgres/compile"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/query/engine"
)

// compile returns a portal's query for the engine, and its columns. It gives the statement the types of its parameters.
func (c *session) compile(ctx context.Context, p *portal, use catalog.Use) (engine.Query, []column, error) {
	text := p.statement.command.Query
	query := engine.Query{Text: text}
	if err := c.memory.take(len(text) * lexedBytes); err != nil {
		return query, nil, err
	}
	defer c.memory.giveBack(len(text) * lexedBytes)

	room := compilationRoom{ctx: ctx, slots: c.server.largeCompilations}
	defer room.release()
	if len(text) > smallQueryBytes {
		if err := room.await(); err != nil {
			return query, nil, err
		}
	}

	parsed, err := compile.Parse(text)
	if err != nil {
		return query, nil, err
	}
	parameters, err := p.compilerParameters()
	if err != nil {
		return query, nil, err
	}

	now := time.Now().Truncate(time.Microsecond)
	c.transaction.began = cmp.Or(c.transaction.began, now)
	env := &builtin.Env{
		Zone: c.settings.Zone(), IntervalStyle: c.settings.IntervalStyle(), TransactionStart: c.transaction.began, StatementStart: now,
		AwaitRoom: room.await,
	}
	about := catalog.Session{
		Database: c.server.opt.Database, User: c.user, ProcessID: int32(c.key.ProcessID), Settings: c.settings, ReadViews: c.viewReaders(ctx),
	}
	relations := c.server.catalog.Read(ctx, about, env, catalog.Statement{Tree: parsed.Tree, Parameters: parameters, Use: use})
	compiled, err := parsed.Compile(env, relations, parameters)
	if err != nil {
		return query, nil, relations.Explain(err)
	}

	for i, t := range compiled.Parameters {
		p.statement.parameterOIDs[i] = t.OID
	}
	columns, err := columnsOf(compiled.Columns)
	query.Views = relations.Views()
	query.Translation = &engine.Translation{
		SQL: compiled.SQL, TimeZone: env.Zone.String(), Variables: env.Variables, Tables: relations.Tables,
		Cell: func(i int, value string) string {
			if len(columns) == 0 {
				return value
			}
			return columns[i].typ.Cell(value)
		},
	}
	return query, columns, err
}

func (p *portal) compilerParameters() ([]compile.Parameter, error) {
	parameters := make([]compile.Parameter, len(p.statement.parameterOIDs))
	for i, oid := range p.statement.parameterOIDs {
		t, isKnown := types.ByOID(oid)
		switch {
		case oid == 0:
			t = types.Unknown
		case !isKnown:
			return nil, builtin.Unsupported("the type %d of the parameter $%d", oid, i+1)
		}
		parameters[i] = compile.Parameter{Type: t, Text: func(t types.Type) (*string, error) { return p.parameterText(i, t) }}
	}
	return parameters, nil
}

// parameterText implements compile.Parameter.Text. A portal that only describes its statement has NULLs.
func (p *portal) parameterText(i int, t types.Type) (*string, error) {
	if i >= len(p.parameters) || p.parameters[i] == nil {
		return nil, nil
	}

	text := string(p.parameters[i])
	if p.parameterFormats.isBinary(i) {
		var err error
		text, err = t.TextOfBinary(p.parameters[i])
		if err != nil {
			return &text, sqlstate.New(sqlstate.InvalidBinaryFormat, "incorrect binary data format in bind parameter %d: %.200v", i+1, err)
		}
	}
	if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return &text, sqlstate.New(sqlstate.CharacterNotInRepertoire, `invalid byte sequence for encoding "UTF8" in bind parameter %d`, i+1)
	}
	return &text, nil
}

func (c *session) describeQuery(ctx context.Context, p *portal) ([]column, error) {
	_, columns, err := c.compile(ctx, p, catalog.ToDescribe)
	if err != nil {
		return nil, c.queryError(p, err)
	}
	return columns, nil
}

// maxCompilations bounds the attempts for a table whose columns keep changing.
const maxCompilations = 10

// start runs a portal's query until its first rows are ready. The query outlasts ctx, since the portal may be suspended.
func (c *session) start(ctx context.Context, p *portal) (err error) {
	var life context.Context
	life, p.cancel = context.WithCancelCause(c.ctx)
	defer p.follow(ctx)()

	for range maxCompilations {
		var query engine.Query
		query, p.columns, err = c.compile(ctx, p, catalog.ToRun)
		if err == nil {
			p.cursor, err = c.server.opt.Engine.Open(life, query)
		} else {
			c.server.opt.Engine.RecordRefused(ctx, query, err)
		}
		if !errors.Is(err, engine.ErrTableChanged) {
			break
		}
	}
	if err != nil {
		return c.queryError(p, err)
	}

	for _, warning := range p.cursor.Warnings {
		c.warn(sqlstate.New(sqlstate.Warning, "%s", warning))
	}
	return nil
}

// follow makes the portal's query end with ctx, until stop is called.
func (p *portal) follow(ctx context.Context) (stop func() bool) {
	cancel := p.cancel
	return context.AfterFunc(ctx, func() { cancel(context.Cause(ctx)) })
}

// queryError words the engine's error as PostgreSQL would.
func (c *session) queryError(p *portal, err error) *sqlstate.Error {
	worded := wordError(err)
	if worded.Position > 0 {
		worded.Position += p.statement.command.Preceding
	}

	if worded.MissingTable != "" {
		worded.Hint = c.server.opt.ExplainMissing(c.ctx, worded.MissingTable)
	}
	return worded
}
