package builtin

import (
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// This file has the conversions of the system catalogs' types. Env.Extension converts between OIDs and names.

func init() {
	registerTypes(systemBehaviors, systemCasts)
	register(systemOperators)
}

const references = "regclass regtype regproc regprocedure regnamespace regrole"

func systemBehaviors() map[string]behavior {
	same := SQL("$1")
	return map[string]behavior{
		"pg_node_tree": {print: same},
		"aclitem":      {print: same},
		"xid":          {read: readOID, print: SQL("CAST($1 AS VARCHAR)")},
	}
}

func systemCasts() []CastEntry {
	plain := func(c *Call) (string, error) { return c.toResult(c.Args[0].SQL), nil }
	return []CastEntry{
		{"oid int2 int4 int8", references, Implicit, plain},
		{references, "oid", Implicit, plain},
		{references, "int4 int8", Assignment, plain},
		{"regproc regprocedure", "regproc regprocedure", Implicit, plain},
		{"text varchar", "regclass", Implicit, nil},
		{"pg_node_tree", "text", Implicit, SQL("$1")},
	}
}

func systemOperators() []Entry {
	return []Entry{
		{"=(xid, xid) bool", SQL("$1 = $2")},
		{"<>(xid, xid) bool", SQL("$1 <> $2")},
	}
}

// referenceLiteral is the input function of regclass and its kin.
func (e *Env) referenceLiteral(text string, t types.Type) (Value, error) {
	if e.Extension == nil {
		return Value{}, Unsupported("constants of the type %s", t.SQLName)
	}
	v, _, err := e.Extension.Cast(e, Value{SQL: e.Quote(text), Type: types.Unknown, Constant: &text}, t)
	return v, err
}

// referenceCell returns the cell of a regclass or one of its kin.
func (e *Env) referenceCell(v Value) (_ string, err error) {
	cell := Let(func(oid ...string) string {
		var name Value
		name, err = e.Print(Value{SQL: oid[0], Type: v.Type})
		return "CAST(" + oid[0] + " AS VARCHAR) || ' ' || " + name.SQL
	}, v.SQL)
	return cell, err
}
