package engine

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// listsColumns reports whether a query reads one of DuckDB's lists of columns.
func (o *outline) listsColumns() bool {
	names := func(name string) bool {
		return slices.ContainsFunc(o.Names, func(other string) bool { return strings.EqualFold(name, other) })
	}
	const showAllTables = "__show_tables_expanded"
	return (names("information_schema") && names("columns")) ||
		names("duckdb_columns") || names("pg_attribute") || names(showAllTables)
}

type tableName struct{ Catalog, Schema, Name string }

func (t tableName) String() string {
	return sqltext.Identifier(t.Catalog) + "." + sqltext.Identifier(t.Schema) + "." + sqltext.Identifier(t.Name)
}

// loadAllTables makes DuckDB learn the columns of the tables. It lists a single column __ for a table that the
// transaction has not loaded. Loading takes at most half of the query's time, and begins with the tables whose names are
// in the query or its parameters, since tools mostly ask about one table.
func (x *execution) loadAllTables() error {
	tables, err := ask[tableName](x.session.shell,
		"SELECT json_array({catalog: database_name, schema: schema_name, name: table_name}) FROM duckdb_tables();")
	if err != nil {
		return err
	}

	text := strings.ToLower(x.job.Text + string(x.job.Parameters))
	var named, others []tableName
	for _, t := range tables {
		if strings.Contains(text, t.Name) {
			named = append(named, t)
		} else {
			others = append(others, t)
		}
	}

	deadline := time.Now().Add(x.settings.timeout() / 2)
	var missing []string
	for _, t := range slices.Concat(named, others) {
		isLoaded, err := x.loadTable(t, deadline)
		if err != nil {
			return err
		}
		if !isLoaded {
			missing = append(missing, t.Schema+"."+t.Name)
		}
	}

	x.visit.forgetRefusals() // They would hide the cause of a later error.
	if len(missing) > 0 {
		x.visit.warn(fmt.Sprintf("%d tables are listed with a single column __, because they cannot be read or there was "+
			"no time to load them. DESCRIBE gives a table's columns, or the cause: %.500s", len(missing), strings.Join(missing, ", ")))
	}
	return nil
}

func (x *execution) loadTable(t tableName, deadline time.Time) (isLoaded bool, _ error) {
	if time.Now().After(deadline) {
		return false, nil
	}

	_, err := x.session.exchange("FROM (DESCRIBE FROM query("+sqltext.Data("FROM "+t.String())+")) LIMIT 0;", maxAnswerBytes)
	if _, isRefused := errors.AsType[*exception](err); isRefused {
		return false, nil
	}
	return err == nil, err
}
