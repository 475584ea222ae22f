package compile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// This file compiles the constructors of arrays and records, and the access to their parts.

func (c *compiler) array(s *scope, node *ast.A_ArrayExpr) (builtin.Value, error) {
	if len(node.Elements) == 0 {
		return builtin.Value{}, sqlstate.New(sqlstate.IndeterminateDatatype, "cannot determine type of empty array").
			WithHint("Explicitly cast to the desired type, for example ARRAY[]::integer[].")
	}

	elements, err := c.expressions(s, node.Elements)
	if err != nil {
		return builtin.Value{}, err
	}
	return c.list(elements)
}

// typedArray compiles an array within a cast, which applies to each element.
func (c *compiler) typedArray(s *scope, node *ast.A_ArrayExpr, t types.Type) (builtin.Value, error) {
	if len(node.Elements) == 0 {
		return builtin.Value{SQL: "CAST([] AS " + t.DuckDB() + ")", Type: t, Constant: new("{}")}, nil
	}

	elements, err := c.expressions(s, node.Elements)
	for i := 0; i < len(elements) && err == nil; i++ {
		if elements[i].Type.Element != nil {
			return builtin.Value{}, builtin.ErrDimensions
		}
		elements[i], err = c.Cast(elements[i], *t.Element, builtin.Explicit)
	}
	if err != nil {
		return builtin.Value{}, err
	}
	return c.list(elements)
}

func (c *compiler) list(elements []builtin.Value) (builtin.Value, error) {
	elements, common, err := c.Unify("ARRAY", elements...)
	switch {
	case err != nil:
		return builtin.Value{}, err
	case common.Element != nil:
		return builtin.Value{}, builtin.ErrDimensions
	}
	v := builtin.Value{SQL: "([" + strings.Join(sqlOf(elements), ", ") + "])", Type: common.Array()}

	// An array of constants is one too, as the patterns of LIKE ANY and the keys of ?| must be.
	texts := make([]string, len(elements))
	for i, element := range elements {
		if element.Constant == nil {
			return v, nil
		}
		texts[i] = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(*element.Constant) + `"`
	}
	v.Constant = new("{" + strings.Join(texts, ",") + "}")
	return v, nil
}

func (c *compiler) row(s *scope, node *ast.RowExpr) (builtin.Value, error) {
	fieldNames, fields, err := c.rowFields(s, node)
	if err != nil {
		return builtin.Value{}, err
	}
	return c.record(fieldNames, fields)
}

// rowFields expands the stars among a row's fields. The names are "", as ROW gives none.
func (c *compiler) rowFields(s *scope, node *ast.RowExpr) (fieldNames []string, fields []builtin.Value, _ error) {
	for _, arg := range node.Args {
		targets, isStar, err := c.expandStar(s, arg)
		if err != nil {
			return nil, nil, err
		}
		if !isStar {
			targets = []target{{node: arg}}
		}

		for _, t := range targets {
			v, err := c.value(s, t)
			if err != nil {
				return nil, nil, err
			}
			fields = append(fields, v)
		}
	}

	if len(fields) == 0 {
		return nil, nil, builtin.Unsupported("a row without fields")
	}
	return make([]string, len(fields)), fields, nil
}

func (c *compiler) record(fieldNames []string, fields []builtin.Value) (builtin.Value, error) {
	fields = slices.Clone(fields)
	for i := range fields {
		var err error
		fieldNames[i] = cmp.Or(fieldNames[i], fmt.Sprint("f", i+1))
		fields[i], err = c.known(fields[i])
		if err != nil {
			return builtin.Value{}, err
		}
	}
	return builtin.Row(fieldNames, fields), nil
}

func (c *compiler) indirection(s *scope, node *ast.A_Indirection) (builtin.Value, error) {
	v, err := c.expression(s, node.Arg)
	for i := 0; i < len(node.Indirection) && err == nil; i++ {
		indices := node.Indirection[i].GetAIndices()
		switch {
		case indices == nil:
			v, err = field(v, names(node.Indirection)[i])
		case v.Type.Is(types.JSONB) && !indices.IsSlice:
			v, err = c.member(s, v, indices.Uidx)
		case v.Type.Element == nil:
			err = sqlstate.New(sqlstate.DatatypeMismatch, "cannot subscript type %s because it does not support subscripting", v.Type.SQLName)
		case i > 0 && node.Indirection[i-1].GetAIndices() != nil:
			err = builtin.ErrDimensions
		default:
			v, err = c.subscript(s, v, indices)
		}
	}
	return v, err
}

func field(record builtin.Value, name string) (builtin.Value, error) {
	index := slices.IndexFunc(record.Type.Fields, func(f types.Field) bool { return f.Name == name })
	switch {
	case index >= 0:
		return record.Field(index), nil
	case record.Type.Is(types.Record):
		return record, sqlstate.New(sqlstate.UndefinedColumn, "could not identify column %q in record data type", name)
	}
	return record, sqlstate.New(sqlstate.WrongObjectType, "column notation .%s applied to type %s, which is not a composite type",
		name, record.Type.SQLName).WithHint("Read the fields of jsonb with -> and ->>.")
}

// member compiles a subscript of jsonb, which is a step of a path.
func (c *compiler) member(s *scope, document builtin.Value, node *ast.Node) (builtin.Value, error) {
	step, err := c.resolved(s, node)
	if err != nil {
		return step, err
	}
	if !step.Type.Is(types.Int2, types.Int4) && step.Type.Category != 'S' {
		return step, sqlstate.New(sqlstate.DatatypeMismatch, "subscript type %s is not supported", step.Type.SQLName)
	}

	if step.Constant != nil {
		step, err = c.Literal(*step.Constant, types.Text)
	} else {
		step, err = c.Cast(step, types.Text, builtin.Explicit)
	}
	if err != nil {
		return step, err
	}
	return c.Call("jsonb_extract_path", document, step)
}

// subscript guards the indexes below 1, by which DuckDB counts from the end.
func (c *compiler) subscript(s *scope, array builtin.Value, node *ast.A_Indices) (builtin.Value, error) {
	bounds := []string{"1", "2147483647"}
	for i, bound := range []*ast.Node{node.Lidx, node.Uidx} {
		if bound == nil {
			continue
		}
		v, err := c.typed(s, bound, types.Int4)
		if err != nil {
			return v, err
		}
		bounds[i] = v.SQL
	}

	if !node.IsSlice {
		return builtin.Value{SQL: builtin.Expand("CASE WHEN $2 >= 1 THEN list_extract($1, $2) END", array.SQL, bounds[1]), Type: *array.Type.Element}, nil
	}
	const slice = "CASE WHEN $2 IS NOT NULL AND $3 IS NOT NULL THEN list_slice($1, greatest($2, 1), greatest($3, 0)) END"
	return builtin.Value{SQL: builtin.Expand(slice, array.SQL, bounds[0], bounds[1]), Type: array.Type}, nil
}
