package compile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"
)

// columnName returns the name that PostgreSQL gives an output without AS.
func columnName(node *ast.Node) string {
	name, _ := nameOf(node)
	return cmp.Or(name, "?column?")
}

// nameOf also reports whether the name is that of a column or a function, which a cast or a CASE around it keeps.
func nameOf(node *ast.Node) (name string, isStrong bool) {
	switch n := node.GetNode().(type) {
	case *ast.Node_ColumnRef:
		return lastName(n.ColumnRef.Fields), true
	case *ast.Node_AIndirection:
		if name := lastName(n.AIndirection.Indirection); name != "" {
			return name, true
		}
		return nameOf(n.AIndirection.Arg)
	case *ast.Node_FuncCall:
		return lastName(n.FuncCall.Funcname), true
	case *ast.Node_AExpr:
		if n.AExpr.Kind == ast.A_Expr_Kind_AEXPR_NULLIF {
			return "nullif", true
		}
	case *ast.Node_TypeCast:
		return strongNameOr(n.TypeCast.Arg, lastName(n.TypeCast.TypeName.Names))
	case *ast.Node_CaseExpr:
		return strongNameOr(n.CaseExpr.Defresult, "case")
	case *ast.Node_CollateClause:
		return nameOf(n.CollateClause.Arg)
	case *ast.Node_SubLink:
		return subLinkName(n.SubLink)
	case *ast.Node_GroupingFunc:
		return "grouping", true
	case *ast.Node_AArrayExpr:
		return "array", true
	case *ast.Node_RowExpr:
		return "row", true
	case *ast.Node_CoalesceExpr:
		return "coalesce", true
	case *ast.Node_MinMaxExpr:
		return extremeName(n.MinMaxExpr), true
	case *ast.Node_SqlvalueFunction:
		return valueFunctionName(n.SqlvalueFunction), true
	}
	return "", false
}

func lastName(nodes []*ast.Node) string {
	for _, node := range slices.Backward(nodes) {
		if name := node.GetString_(); name != nil {
			return name.Sval
		}
	}
	return ""
}

func strongNameOr(node *ast.Node, weak string) (name string, isStrong bool) {
	if name, isStrong := nameOf(node); isStrong {
		return name, true
	}
	return weak, false
}

func subLinkName(node *ast.SubLink) (name string, isStrong bool) {
	switch node.SubLinkType {
	case ast.SubLinkType_EXISTS_SUBLINK:
		return "exists", true
	case ast.SubLinkType_ARRAY_SUBLINK:
		return "array", true
	case ast.SubLinkType_EXPR_SUBLINK:
		first := node.Subselect.GetSelectStmt()
		for first.GetLarg() != nil {
			first = first.Larg
		}
		if len(first.GetTargetList()) == 0 {
			return "column1", true
		}
		output := first.TargetList[0].GetResTarget()
		return cmp.Or(output.Name, columnName(output.Val)), true
	}
	return "", false
}

func extremeName(node *ast.MinMaxExpr) string {
	return strings.ToLower(strings.TrimPrefix(node.Op.String(), "IS_"))
}
