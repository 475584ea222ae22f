package postgres

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/korvet-io/korvet/internal/postgres/catalog"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/translate"
	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// newQuery translates a portal's query for the engine.
func (c *session) newQuery(ctx context.Context, p *portal) (engine.Query, error) {
	text := p.statement.command.Query
	if err := c.memory.take(len(text) * lexedBytes); err != nil {
		return engine.Query{}, err
	}
	defer c.memory.giveBack(len(text) * lexedBytes)

	sql, err := c.server.translator.SQL(text)
	if err != nil {
		return engine.Query{}, err
	}
	t := &engine.Translation{
		Setup: translate.Setup(), SQL: sql, Schema: c.settings.Schema(), TimeZone: c.settings.Zone().String(),
		ParameterBytes: p.parameterBytes(),
	}
	if len(p.statement.parameterOIDs) > 0 {
		t.Parameters = func(bind engine.Binder) (map[string]engine.Value, error) { return c.parameterValues(p, bind) }
	}

	var texts []string
	for _, value := range p.parameters {
		texts = append(texts, string(value))
	}
	about := catalog.Session{
		Database: c.server.opt.Database, User: c.user, Schema: t.Schema, ProcessID: int32(c.key.ProcessID), Settings: c.settings.All(),
	}
	t.Variables, err = c.server.catalog.Variables(ctx, about, sqltext.Lex(text), texts)
	return engine.Query{Text: text, Translation: t}, err
}

// parameterValues may run on a goroutine of the engine, while the session's waits for it.
func (c *session) parameterValues(p *portal, bind engine.Binder) (_ map[string]engine.Value, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = c.server.reportPanic(cause)
		}
	}()

	s := p.statement
	oids := s.parameterOIDs
	if !s.hasInferred {
		oids, err = c.server.translator.InferTypes(s.command.Query, oids, bind)
		if err != nil {
			return nil, err
		}
	}
	p.parameterOIDs = oids

	values := map[string]engine.Value{}
	for i, oid := range oids {
		values[strconv.Itoa(i+1)], err = p.parameterValue(i, oid)
		if err != nil {
			return nil, err
		}
	}
	return values, nil
}

func (p *portal) parameterValue(i int, oid uint32) (engine.Value, error) {
	t, isKnown := types.ByOID(oid)
	if !isKnown {
		t = types.Text
	}
	switch {
	case p.hasSamples && isKnown:
		return t.Sample(), nil
	case p.hasSamples: // As a constant in quotes, this can be a text or a number.
		return engine.ValueOf("VARCHAR", "1"), nil
	}

	isBinary := p.parameterFormats.isBinary(i)
	if isBinary && !isKnown && p.parameters[i] != nil {
		return engine.Value{}, sqlstate.New(sqlstate.FeatureNotSupported,
			"the parameter $%d is binary, and korvet does not know its type %d: send it as text", i+1, oid)
	}

	value, err := t.Decode(p.parameters[i], isBinary)
	switch {
	case err == nil:
		return value, nil
	case isBinary:
		return value, sqlstate.New(sqlstate.InvalidBinaryFormat, "incorrect binary data format in bind parameter %d: %.200v", i+1, err)
	case errors.Is(err, strconv.ErrRange):
		return value, sqlstate.New(sqlstate.NumericValueOutOfRange, "value %.100q is out of range for type %s", p.parameters[i], t.SQLName)
	}
	return value, sqlstate.New(sqlstate.InvalidTextRepresentation, "invalid input syntax for type %s: %.100q", t.SQLName, p.parameters[i]).
		WithHint(fmt.Sprintf("In the parameter $%d: %.200v.", i+1, err))
}

// keepInferred saves the next queries of a statement the work of inferring its parameters' types. It is called only
// for a query that DuckDB has bound: one whose table was missing has given no clue.
func (p *portal) keepInferred() {
	if p.parameterOIDs != nil {
		p.statement.parameterOIDs = p.parameterOIDs
		p.statement.hasInferred = true
	}
}

func (c *session) describeQuery(ctx context.Context, p *portal) ([]column, error) {
	query, err := c.newQuery(ctx, p)
	if err != nil {
		return nil, err
	}
	described, err := c.server.opt.Engine.Describe(ctx, query)
	if err != nil {
		return nil, c.queryError(p, err)
	}

	p.keepInferred()
	return columnsOf(described)
}

// start runs a portal's query until its first rows are ready. The query outlasts ctx, since the portal may be suspended.
func (c *session) start(ctx context.Context, p *portal) error {
	query, err := c.newQuery(ctx, p)
	if err != nil {
		return err
	}

	var life context.Context
	life, p.cancel = context.WithCancelCause(c.ctx)
	defer p.follow(ctx)()
	p.cursor, err = c.server.opt.Engine.Open(life, query, types.Cell)
	if err != nil {
		return c.queryError(p, err)
	}

	p.keepInferred()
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
func (c *session) queryError(p *portal, err error) error {
	worded := *sqlstate.From(err)
	if worded.Position > 0 {
		worded.Position += p.statement.command.Preceding
	}

	if failed, ok := errors.AsType[*engine.Error](err); ok && failed.MissingTable != "" {
		worded.Message = "relation " + sqltext.Identifier(failed.MissingTable) + " does not exist"
		worded.Hint = c.server.opt.ExplainMissing(c.ctx, failed.MissingTable)
	}
	return &worded
}
