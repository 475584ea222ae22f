package catalog

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/compile"
)

// conditions turns the conditions on one list of columns into filters.
type conditions struct {
	parameters []compile.Parameter
	properties map[reference]property
	budget     *int // the number of conditions that may still be read
	hasIndexes bool // pg_index has rows
}

func (p property) of(t table) string {
	switch p {
	case tableOID:
		return fmt.Sprint(t.oid)
	case schemaOID:
		return fmt.Sprint(t.schema.oid)
	case schemaName:
		return t.schema.name
	}
	return t.name
}

// readAll always returns a bounded number of filters, which suit both anyOf and allOf.
func (c *conditions) readAll(nodes []*ast.Node) (filters []filter) {
	for _, node := range nodes {
		*c.budget--
		if *c.budget < 0 {
			return append(filters, everyTable)
		}
		filters = append(filters, c.read(node))
	}
	return filters
}

func (c *conditions) read(node *ast.Node) filter {
	switch logic := node.GetBoolExpr(); {
	case logic.GetBoolop() == ast.BoolExprType_AND_EXPR:
		return allOf(c.readAll(logic.Args))
	case logic.GetBoolop() == ast.BoolExprType_OR_EXPR:
		return anyOf(c.readAll(logic.Args))
	case node.GetAExpr().GetLexpr() != nil:
		return c.comparison(node.GetAExpr())
	case node.GetCaseExpr() == nil:
		return everyTable
	}

	branches := []*ast.Node{node.GetCaseExpr().Defresult}
	for _, when := range node.GetCaseExpr().Args {
		branches = append(branches, when.GetCaseWhen().Result)
	}
	return anyOf(c.readAll(branches))
}

var (
	// emptyColumns are in catalogs without rows, which clients join with the columns to describe keys.
	emptyColumns = []string{"conrelid", "confrelid", "contype", "prrelid", "adrelid"}
	// indexColumns are those by which pg_index names an index and its view.
	indexColumns = []string{"indrelid", "indexrelid"}
	// zeroColumns link composite types with their relations. They are 0, which is no table's OID and no type's.
	zeroColumns = []string{"typrelid", "reltype"}
)

// comparison understands a column that identifies a table, compared with constants by =, IN, LIKE or ILIKE.
func (c *conditions) comparison(node *ast.A_Expr) filter {
	operator := lastName(node.Name)
	isPlain := slices.Contains([]ast.A_Expr_Kind{
		ast.A_Expr_Kind_AEXPR_OP, ast.A_Expr_Kind_AEXPR_OP_ANY, ast.A_Expr_Kind_AEXPR_IN, ast.A_Expr_Kind_AEXPR_LIKE, ast.A_Expr_Kind_AEXPR_ILIKE,
	}, node.Kind)
	if !isPlain || !slices.Contains([]string{"=", "~~", "~~*", "~"}, operator) {
		return everyTable
	}

	subject := subjectOf(node.Lexpr)
	other := subjectOf(node.Rexpr)
	if operator == "=" && (neverEquals(subject, other) || neverEquals(other, subject)) {
		return noTable
	}
	if operator == "=" && slices.Contains(indexColumns, subject.name) {
		return c.indexed(other)
	}
	if operator == "=" && slices.Contains(indexColumns, other.name) {
		return c.indexed(subject)
	}

	p := c.properties[subject]
	values, areConstants := c.constants(node.Rexpr)
	isQuoted := node.Lexpr.GetFuncCall() != nil
	switch {
	case p == 0 || !areConstants:
		return everyTable
	case operator == "=":
		return among(p, values)
	case isQuoted || node.Kind == ast.A_Expr_Kind_AEXPR_OP_ANY:
		return everyTable
	}
	return matching(p, operator, values)
}

// indexed returns the filter for a column that equals one of the indexColumns.
func (c *conditions) indexed(column reference) filter {
	switch {
	case !c.hasIndexes:
		return noTable
	case c.properties[column] != tableOID:
		return everyTable
	}
	return func(t table) bool { return t.hasIndexes() || t.kind() == viewIndex }
}

func neverEquals(column, other reference) bool {
	isOID := other.name == "oid" || other.name == "attrelid"
	return slices.Contains(emptyColumns, column.name) || (isOID && slices.Contains(zeroColumns, column.name))
}

// subjectOf returns the column c in c and in quote_ident(c). It has no name for other expressions.
func subjectOf(node *ast.Node) reference {
	if call := node.GetFuncCall(); len(call.GetArgs()) == 1 && lastName(call.Funcname) == "quote_ident" {
		node = call.Args[0]
	}
	column, _ := referenceIn(node)
	return column
}

// maxValueBytes bounds the memory of a filter, since each condition may have the same long parameter.
const maxValueBytes = 64 << 10

// constants returns the values in an expression, if it has nothing else that could make another name of them.
func (c *conditions) constants(expression *ast.Node) (values []string, ok bool) {
	const keepValues = "text varchar name oid int8 int4 regclass regnamespace to_regclass parse_ident"
	keepsValue := func(name []*ast.Node) bool { return slices.Contains(strings.Fields(keepValues), lastName(name)) }

	ok = true
	isRead := map[int32]bool{} // A query could repeat one long parameter many times.
	compile.Walk(expression, func(node *ast.Node) bool {
		switch n := node.Node.(type) {
		case *ast.Node_AConst:
			values = append(values, n.AConst.GetSval().GetSval(), n.AConst.GetFval().GetFval())
			if n.AConst.GetIval() != nil {
				values = append(values, fmt.Sprint(n.AConst.GetIval().Ival))
			}
		case *ast.Node_ParamRef:
			if !isRead[n.ParamRef.Number] {
				isRead[n.ParamRef.Number] = true
				text, isValid := c.parameter(int(n.ParamRef.Number))
				values = append(values, text)
				ok = ok && isValid && len(text) <= maxValueBytes
			}
		case *ast.Node_TypeCast:
			ok = ok && keepsValue(n.TypeCast.TypeName.Names) && n.TypeCast.TypeName.Typmods == nil
		case *ast.Node_FuncCall:
			ok = ok && keepsValue(n.FuncCall.Funcname)
		case *ast.Node_List, *ast.Node_AArrayExpr, *ast.Node_AIndirection, *ast.Node_CollateClause:
		case *ast.Node_AIndices, *ast.Node_String_, *ast.Node_Integer:
			return false
		default:
			ok = false
		}
		return ok
	})
	return slices.DeleteFunc(values, func(value string) bool { return value == "" }), ok
}

// parameter returns "" for NULL.
func (c *conditions) parameter(number int) (_ string, ok bool) {
	if number < 1 || number > len(c.parameters) {
		return "", false
	}

	p := c.parameters[number-1]
	text, err := p.Text(p.Type)
	if text == nil {
		return "", err == nil
	}
	return *text, err == nil
}

// among takes values that may be qualified names for a cast or a function, or arrays. Their parts include all that can match.
func among(p property, values []string) filter {
	parts := map[string]bool{}
	for _, value := range values {
		for part := range strings.FieldsFuncSeq(value, func(r rune) bool { return strings.ContainsRune(`.,{}" `, r) }) {
			parts[strings.ToLower(part)] = true
		}
	}

	name := map[property]property{tableOID: tableName, schemaOID: schemaName}[p]
	return func(t table) bool { return parts[p.of(t)] || (name != 0 && parts[name.of(t)]) }
}

// maxPatternBytes bounds the time to match a pattern.
const maxPatternBytes = 512

// matching understands the patterns of LIKE and the regular expressions that have only the characters of a table's name
// and the plainest operators.
func matching(p property, operator string, patterns []string) filter {
	if len(patterns) == 0 || len(patterns) > 1 || len(patterns[0]) > maxPatternBytes {
		return everyTable
	}

	expression := patterns[0]
	if operator != "~" {
		expression = "^" + strings.NewReplacer(`\\_`, "_", "_", ".", "%", ".*").Replace(regexp.QuoteMeta(expression)) + "$"
	}
	pattern, err := regexp.Compile("(?i)" + expression)
	if err != nil || strings.ContainsAny(expression, `\[{?`) {
		return everyTable
	}
	return func(t table) bool { return pattern.MatchString(p.of(t)) }
}
