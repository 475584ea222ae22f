package command

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant"
	"github.com/sqlc-dev/oliphant/ast"
	grammar "github.com/sqlc-dev/oliphant/parser"

	"github.com/korvet-io/korvet/internal/postgres/copyout"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// afterOpening is the index of the lexeme at which the query of COPY begins.
const afterOpening = 2

func (p *parser) copyCommand() Command {
	all := p.rest
	p.rest = nil
	statement, err := p.parseCopy(all)
	switch {
	case err != nil:
		return Command{Kind: Refused, Refusal: err}
	case statement.IsFrom:
		return p.refuseWrite("COPY FROM")
	case statement.Query != nil && statement.Query.GetSelectStmt() == nil:
		return p.refuseWrite(cmp.Or(writeAt(all, afterOpening), "COPY"))
	case statement.IsProgram || statement.Filename != "":
		refused := p.refuse("COPY to a file or a program")
		refused.Refusal.Hint = `Use COPY TO STDOUT, or psql's \copy.`
		return refused
	}

	var c Command
	if statement.Query != nil {
		c = p.copiedQuery(all)
	} else {
		c = copiedTable(statement)
	}
	if c.Kind == Refused {
		return c
	}

	c.Kind, c.Tag = Copy, "COPY"
	c.Copy, err = copyout.ReadOptions(statement.Options)
	p.failure = cmp.Or(p.failure, err)
	return c
}

func (p *parser) parseCopy(all sqltext.Lexemes) (*ast.CopyStmt, *sqlstate.Error) {
	if nestingOf(all) > maxNesting {
		return nil, errTooDeep()
	}

	tree, err := oliphant.Parse(p.text[p.start:all[len(all)-1].End])
	if err != nil {
		failure := sqlstate.New(sqlstate.SyntaxError, "%.200s", err.Error())
		if known, ok := errors.AsType[*grammar.Error](err); ok && known.Cursorpos > 0 {
			failure.Position = p.preceding + known.Cursorpos
		}
		return nil, failure
	}
	if len(tree.Stmts) != 1 || tree.Stmts[0].Stmt.GetCopyStmt() == nil {
		return nil, sqlstate.New(sqlstate.SyntaxError, "syntax error in COPY")
	}
	return tree.Stmts[0].Stmt.GetCopyStmt(), nil
}

// copiedQuery takes the text in the brackets after COPY, since the syntax tree does not say where the query ends.
func (p *parser) copiedQuery(all sqltext.Lexemes) Command {
	closing := max(all.Partners()[afterOpening-1], afterOpening)
	p.rest = all[afterOpening:closing]

	c := p.query()
	if c.Parameters > 0 {
		p.failure = sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", c.Parameters)
	}
	return c
}

func copiedTable(statement *ast.CopyStmt) Command {
	var columns []string
	for _, node := range statement.Attlist {
		column := sqltext.Identifier(node.GetString_().GetSval())
		if slices.Contains(columns, column) {
			return Command{Kind: Refused, Refusal: sqlstate.New(sqlstate.DuplicateColumn, "column %s specified more than once", column)}
		}
		columns = append(columns, column)
	}

	var names []string
	table := statement.Relation
	for _, name := range []string{table.GetCatalogname(), table.GetSchemaname(), table.GetRelname()} {
		if name != "" {
			names = append(names, sqltext.Identifier(name))
		}
	}

	query := "SELECT " + cmp.Or(strings.Join(columns, ", "), "*") + " FROM " + strings.Join(names, ".")
	return Command{Kind: Query, Query: query, IsQueryMadeUp: true}
}
