package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// The functions in this file tell something about a query without running it. They check it and take turns like Run, and
// return an *Error.

// inspection is an output without rows.
type inspection struct {
	// afterCheck, if it is set, ends the query before it loads a table.
	afterCheck func(x *execution) error
	afterBind  func(x *execution, columns []result.Column) error
}

func (*inspection) isStream() bool       { return false }
func (*inspection) hasBegun() bool       { return false }
func (*inspection) finish(time.Duration) {}

func (i *inspection) fetch(x *execution, columns []result.Column) error {
	return i.afterBind(x, columns)
}

func (e *Engine) inspect(ctx context.Context, q Query, i *inspection) error {
	q.IsInternal = true
	return e.run(ctx, q, i)
}

// Describe returns the columns of a query's result.
func (e *Engine) Describe(ctx context.Context, q Query) (columns []result.Column, _ error) {
	err := e.inspect(ctx, q, &inspection{afterBind: func(x *execution, bound []result.Column) error {
		if x.statement.explain != "" {
			return failure(Invalid, "EXPLAIN has no columns")
		}
		columns = bound
		return nil
	}})
	return columns, err
}

// Plan returns a query's columns, and the value of lineage.PlanExpression. That is nil if DuckDB cannot serialize the plan.
func (e *Engine) Plan(ctx context.Context, q Query) (columns []result.Column, plan []byte, _ error) {
	err := e.inspect(ctx, q, &inspection{afterBind: func(x *execution, bound []result.Column) (err error) {
		columns = bound
		plan, err = x.serializePlan()
		return err
	}})
	return columns, plan, err
}

// References returns the tables that a query names. It leaves out the names that its own WITH clauses define.
func (e *Engine) References(ctx context.Context, q Query) (references []Reference, _ error) {
	err := e.inspect(ctx, q, &inspection{afterCheck: func(x *execution) error {
		statement := "SELECT json_array(json_serialize_sql(" + sqltext.Data(x.statement.sql) + ", skip_null := true, skip_empty := true));"
		rows, err := x.session.exchange(statement, maxPlanBytes)
		if errors.Is(err, errTooLarge) {
			return failure(Invalid, "the query is too complex to use views")
		} else if err != nil {
			return err
		}

		var tree any
		for _, row := range rows {
			if err := json.Unmarshal(row, &tree); err != nil {
				return fmt.Errorf("read DuckDB's parse tree: %w", err)
			}
		}
		references = referencesIn(tree, nil)
		return nil
	}})
	return references, err
}
