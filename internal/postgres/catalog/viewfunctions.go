package catalog

import (
	"fmt"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// This file has the functions that tell about views, their indexes and their comments.

func viewFunctions() []builtin.Entry {
	const ofRelation = "CASE WHEN $2 = 'pg_class' THEN 0 END"
	return []builtin.Entry{
		textFunction("obj_description(oid) text", (*Reading).comments, "0"),
		textFunction("obj_description(oid, name) text", (*Reading).comments, ofRelation),
		textFunction("col_description(oid, int4) text", (*Reading).comments, "$2"),

		textFunction("pg_get_viewdef(oid) text", (*Reading).viewDefinitions, "0"),
		textFunction("pg_get_viewdef(oid, bool) text", (*Reading).viewDefinitions, "0"),
		textFunction("pg_get_viewdef(oid, int4) text", (*Reading).viewDefinitions, "0"),
		textFunction("pg_get_viewdef(text) text", (*Reading).viewDefinitions, "0"),
		textFunction("pg_get_viewdef(text, bool) text", (*Reading).viewDefinitions, "0"),

		textFunction("pg_get_indexdef(oid) text", (*Reading).indexDefinitions, "0"),
		textFunction("pg_get_indexdef(oid, int4, bool) text", (*Reading).indexDefinitions, "$2"),
	}
}

// textFunction returns a function that looks up a text about a part of the relation in its first argument. position is a
// template for that of the part.
func textFunction(signature string, list func(*Reading) ([]partText, error), position string) builtin.Entry {
	return entry(signature, func(r *Reading, c *builtin.Call) (string, error) {
		if r.statement.Use == ToDescribe {
			return builtin.Null(types.Text).SQL, nil
		}
		texts, err := list(r)
		if err != nil || len(texts) == 0 {
			return builtin.Null(types.Text).SQL, err
		}

		byPart := map[string]string{}
		for _, t := range texts {
			byPart[fmt.Sprint(t.oid, " ", t.position)] = t.text
		}
		if c.Args[0].Type.Is(types.Text) {
			c.Args[0] = c.As(c.Args[0], types.RegClass)
		}
		return c.Expand(r.mapSQL(byPart, "VARCHAR, VARCHAR") + "[CAST($1 AS VARCHAR) || ' ' || CAST(" + position + " AS VARCHAR)]"), nil
	})
}

func (r *Reading) viewDefinitions() (definitions []partText, _ error) {
	tables, err := r.viewsOf(plainView, materializedView)
	for _, t := range tables {
		definitions = append(definitions, partText{part{t.oid, 0}, definitionOf(t.view)})
	}
	return definitions, err
}

func (r *Reading) indexDefinitions() (definitions []partText, _ error) {
	tables, err := r.viewsOf(viewIndex)
	for _, t := range tables {
		definitions = append(definitions, partText{part{t.oid, 0}, indexDefinitionOf(t)})
		for i, name := range t.index.Columns {
			definitions = append(definitions, partText{part{t.oid, i + 1}, builtin.QuoteName(name)})
		}
	}
	return definitions, err
}
