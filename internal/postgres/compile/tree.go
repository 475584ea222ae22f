package compile

import (
	"reflect"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"
)

// names returns the texts of a list of names. A star is "*".
func names(nodes []*ast.Node) []string {
	texts := make([]string, len(nodes))
	for i, node := range nodes {
		texts[i] = node.GetString_().GetSval()
		if node.GetAStar() != nil {
			texts[i] = "*"
		}
	}
	return texts
}

// builtinName returns the name of a function, an operator or a type without the schema pg_catalog.
func builtinName(nodes []*ast.Node) string {
	return strings.TrimPrefix(strings.Join(names(nodes), "."), "pg_catalog.")
}

// content returns the struct in a node.
func content(node *ast.Node) reflect.Value { return reflect.ValueOf(node.Node).Elem().Field(0).Elem() }

// locationOf returns the byte of the query that errors about a node point at, or -1.
func locationOf(node *ast.Node) int32 {
	if location := content(node).FieldByName("Location"); location.IsValid() {
		return int32(location.Int())
	}
	return -1
}

// Walk calls visit for a node and those below it. It skips the nodes below one for which visit returns false, and those
// that lie too deep to be compiled.
func Walk(node *ast.Node, visit func(*ast.Node) bool) { walk(reflect.ValueOf(node), visit, 0) }

func walk(v reflect.Value, visit func(*ast.Node) bool, depth int) {
	const maxWalked = 4 * maxDepth // A level of nesting can have several nodes.

	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		node, isNode := v.Interface().(*ast.Node)
		switch {
		case v.IsNil():
		case !isNode:
			walk(v.Elem(), visit, depth)
		case depth < maxWalked && visit(node):
			walk(v.Elem(), visit, depth+1)
		}
	case reflect.Slice:
		for i := range v.Len() {
			walk(v.Index(i), visit, depth)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Field(i); field.CanInterface() {
				walk(field, visit, depth)
			}
		}
	}
}

// same reports whether two expressions are the same, apart from their places and the spelling of their names.
func (s *scope) same(a, b *ast.Node) bool { return s.sameParts(reflect.ValueOf(a), reflect.ValueOf(b)) }

func (s *scope) sameParts(a, b reflect.Value) bool {
	switch a.Kind() {
	case reflect.Pointer, reflect.Interface:
		if a.IsNil() || b.IsNil() {
			return a.IsNil() == b.IsNil()
		}
		if isSame, isKnown := s.sameColumns(a.Interface(), b.Interface()); isKnown {
			return isSame
		}
		return a.Elem().Type() == b.Elem().Type() && s.sameParts(a.Elem(), b.Elem())
	case reflect.Slice:
		for i := range min(a.Len(), b.Len()) {
			if !s.sameParts(a.Index(i), b.Index(i)) {
				return false
			}
		}
		return a.Len() == b.Len()
	case reflect.Struct:
		for i := range a.NumField() {
			if a.Field(i).CanInterface() && !s.sameField(a.Type().Field(i).Name, a.Field(i), b.Field(i)) {
				return false
			}
		}
		return true
	}
	return a.Equal(b)
}

func (s *scope) sameField(name string, a, b reflect.Value) bool {
	switch name {
	case "Location", "Funcformat", "ListStart", "ListEnd", "RexprListStart", "RexprListEnd":
		return true
	case "Funcname", "Names":
		return builtinName(a.Interface().([]*ast.Node)) == builtinName(b.Interface().([]*ast.Node))
	}
	return s.sameParts(a, b)
}

// sameColumns compares two references by the columns that they find.
func (s *scope) sameColumns(a, b any) (isSame, isKnown bool) {
	first, isFirst := a.(*ast.ColumnRef)
	second, isSecond := b.(*ast.ColumnRef)
	if !isFirst || !isSecond {
		return false, false
	}

	one, _, _ := s.find(names(first.Fields))
	other, _, _ := s.find(names(second.Fields))
	return one.is(other), one != nil && other != nil
}
