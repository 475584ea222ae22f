package filter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Field is a path into a record, such as value.user.country or headers["trace-id"]. It is safe for concurrent use.
type Field struct {
	Name string // the same for all spellings of the path
	read node
}

// ParseFields reads paths that are separated by commas.
func ParseFields(text string) ([]Field, error) {
	if len(text) > maxLength {
		return nil, fmt.Errorf("the list is longer than %d bytes", maxLength)
	}
	const advice = `write fields like value.total, value.items[0].sku, headers["trace-id"], with commas between them`
	tree, err := parser.Parse("[" + text + "]")
	if syntax, ok := errors.AsType[*file.Error](err); ok {
		return nil, fmt.Errorf("%s at character %d: %s", syntax.Message, syntax.From, advice)
	} else if err != nil {
		return nil, err
	}
	list, ok := tree.Node.(*ast.ArrayNode)
	if !ok {
		return nil, errors.New(advice)
	}
	var fields []Field
	for i, item := range list.Nodes {
		field, ok := fieldOf(item)
		if !ok {
			return nil, fmt.Errorf("item %d is not a field: %s", i+1, advice)
		}
		fields = Join(fields, field)
	}
	return fields, nil
}

// Join appends those fields that a list does not have yet.
func Join(list []Field, more ...Field) []Field {
	for _, field := range more {
		if !slices.ContainsFunc(list, func(other Field) bool { return other.Name == field.Name }) {
			list = append(list, field)
		}
	}
	return list
}

// Fields returns the longest paths that the expression names. A nil expression has none.
func (x *Expression) Fields() []Field {
	if x == nil {
		return nil
	}
	found := &pathFinder{extended: map[ast.Node]bool{}}
	root := x.tree
	ast.Walk(&root, found)
	var fields []Field
	for _, path := range found.paths {
		if !found.extended[path] {
			field, _ := fieldOf(path)
			fields = Join(fields, field)
		}
	}
	return fields
}

// Reads reports whether the expression names "key", "value" or "headers". A nil expression does not.
func (x *Expression) Reads(part string) bool {
	return x != nil && ast.Find(x.tree, func(tree ast.Node) bool { return pathName(tree) == part }) != nil
}

// pathFinder collects the paths in a syntax tree.
type pathFinder struct {
	paths    []ast.Node
	extended map[ast.Node]bool // those that are the beginning of another
}

// Visit implements ast.Visitor.
func (f *pathFinder) Visit(tree *ast.Node) {
	if member, ok := (*tree).(*ast.MemberNode); ok && pathName(member) != "" {
		f.paths = append(f.paths, member)
		f.extended[withoutChain(member.Node)] = true
	}
}

func withoutChain(tree ast.Node) ast.Node {
	if chain, ok := tree.(*ast.ChainNode); ok {
		return withoutChain(chain.Node)
	}
	return tree
}

func fieldOf(tree ast.Node) (Field, bool) {
	_, isMember := withoutChain(tree).(*ast.MemberNode)
	name := pathName(tree)
	if !isMember || name == "" {
		return Field{}, false
	}
	var c compiler
	return Field{name, c.compile(tree)}, c.err == nil
}

// pathName returns "" for anything but constant names and indexes below the key, the value or the headers.
func pathName(tree ast.Node) string {
	switch t := withoutChain(tree).(type) {
	case *ast.IdentifierNode:
		if t.Value == "key" || t.Value == "value" || t.Value == "headers" {
			return t.Value
		}
	case *ast.MemberNode:
		if parent, step := pathName(t.Node), stepName(t.Property); parent != "" && step != "" {
			return parent + step
		}
	}
	return ""
}

func stepName(property ast.Node) string {
	switch p := property.(type) {
	case *ast.StringNode:
		if isWord(p.Value) {
			return "." + p.Value
		}
		return fmt.Sprintf("[%q]", p.Value)
	case *ast.IntegerNode:
		return fmt.Sprintf("[%d]", p.Value)
	case *ast.UnaryNode:
		if index, ok := p.Node.(*ast.IntegerNode); ok && p.Operator == "-" {
			return fmt.Sprintf("[-%d]", index.Value)
		}
	}
	return ""
}

func isWord(name string) bool {
	const digits, letters = "0123456789", "_abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	return strings.Trim(name, letters+digits) == "" && strings.IndexAny(name, letters) == 0
}

// Values reads fields of a record as a filter would: the content of a string, the JSON of anything else, and nil for
// a field that is null or missing. The results may alias the record. It fails as Matches does.
func Values(ctx context.Context, fields []Field, r *kgo.Record, decode Decoder) ([][]byte, error) {
	e := evaluation{ctx: ctx, record: r, decode: decode}
	values := make([][]byte, len(fields))
	for i, field := range fields {
		v := field.read(&e)
		values[i] = v.text
		if v.kind == kindText && v.text == nil {
			values[i] = []byte{}
		}
	}
	return values, e.err
}
