// Package filter selects records by a condition on their fields, such as `value.total > 100 && key != "test"`.
//
// The syntax is a subset of expr-lang.org, whose parser it uses. Evaluation reads the record's JSON text in place, and
// counts its steps and allocations, so that no expression or record can take unbounded time or memory.
package filter

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/schema"
)

// The limits of an expression.
const (
	maxLength       = 4096 // bytes
	maxNodes        = 4096 // a chained comparison repeats its middle operand, so the length does not bound them
	maxInstructions = 1000 // of all its regular expressions
)

// The limits for one record. A step is about one byte that is read.
const (
	maxSteps     = 1 << 28
	maxAllocated = 64 << 20
	nodeSteps    = 16
	pollSteps    = 1 << 20 // between two checks of the context
)

// ErrTooCostly means that an expression exceeds the limits for one record.
var ErrTooCostly = errors.New("the filter needs too much time or memory for this record: simplify it")

// Expression is a compiled condition. It is safe for concurrent use.
type Expression struct {
	root node
	tree ast.Node
}

// Compile parses an expression. Ages, as in date("2h"), count back from now.
func Compile(text string, now time.Time) (*Expression, error) {
	if len(text) > maxLength {
		return nil, fmt.Errorf("the expression is longer than %d bytes", maxLength)
	}
	tree, err := parser.Parse(text)
	if syntax, ok := errors.AsType[*file.Error](err); ok {
		return nil, fmt.Errorf("%s at character %d%s", syntax.Message, syntax.From+1, syntaxHint(syntax.Message))
	} else if err != nil {
		return nil, err
	}
	c := compiler{now: now}
	root := c.compile(tree.Node)
	if c.err != nil {
		return nil, c.err
	}
	return &Expression{root, tree.Node}, nil
}

func syntaxHint(message string) string {
	switch {
	case strings.Contains(message, `"="`):
		return ": compare with =="
	case strings.Contains(message, `"."`):
		return ": write a field as value.name"
	case strings.ContainsAny(message, "“”„‘’"):
		return `: put text in straight quotes, like "this"`
	case strings.Contains(message, "Identifier"):
		return ": the operators are == != < <= > >= in contains startsWith endsWith matches && || !"
	}
	return ""
}

// Decoder returns a record's key or value as JSON, or nil if it has no schema.
type Decoder func(schema.Part) ([]byte, error)

// Matches reports whether the result for a record is neither false nor null. It calls decode at most once for each part
// that the expression reads, and fails with decode's error, the context's, or ErrTooCostly.
func (x *Expression) Matches(ctx context.Context, r *kgo.Record, decode Decoder) (bool, error) {
	return x.Explain(ctx, r, decode, nil)
}

// evaluation is the state of one call of Matches. After an error, every node yields null at once.
type evaluation struct {
	ctx              context.Context
	record           *kgo.Record
	decode           Decoder
	report           func(Probe) // may be nil
	key, value       *value      // nil until they are read
	item             value       // # in a predicate
	steps, allocated int
	err              error
}

// spend takes steps before they are made, and reports whether evaluation may go on.
func (e *evaluation) spend(steps int) bool {
	before := e.steps
	e.steps += steps
	switch {
	case e.err != nil:
	case e.steps > maxSteps || e.allocated > maxAllocated:
		e.err = ErrTooCostly
	case before/pollSteps != e.steps/pollSteps:
		e.err = e.ctx.Err()
	}
	return e.err == nil
}

// allocate is like spend, for a copy of n bytes.
func (e *evaluation) allocate(n int) bool {
	e.allocated += n
	return e.spend(n)
}
