package compile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// The bits of ast.WindowDef.FrameOptions.
const (
	frameIsGiven = 1 << iota
	frameRange
	frameRows
	frameGroups
	_ // BETWEEN
	startUnbounded
	_ // an end that is UNBOUNDED PRECEDING
	_ // a start that is UNBOUNDED FOLLOWING
	endUnbounded
	startCurrent
	endCurrent
	startPreceding
	endPreceding
	startFollowing
	endFollowing
	excludesCurrent
	excludesGroup
	excludesTies
)

func windowError(format string, args ...any) error {
	return sqlstate.New(sqlstate.WindowingError, format, args...)
}

func (c *compiler) windowCall(s *scope, name string, node *ast.FuncCall) (builtin.Value, error) {
	if !s.clause.allowsWindows {
		return builtin.Value{}, windowError("window functions are not allowed in %s", s.clause.name)
	}
	inner := s.in("the arguments of a window function")
	inner.grouping = s.grouping

	window, err := s.level.window(node.Over)
	if err != nil {
		return builtin.Value{}, err
	}
	over, err := c.over(inner, window)
	if err != nil {
		return builtin.Value{}, err
	}

	s.level.hasSortedWindow = s.level.hasSortedWindow || window.PartitionClause != nil || window.OrderClause != nil
	return c.aggregate(inner, name, node, builtin.Clauses{IsWindow: true, Over: over + s.windowOrder(name, window)})
}

func (l *level) defineWindows(nodes []*ast.Node) error {
	for _, node := range nodes {
		window := node.GetWindowDef()
		if slices.ContainsFunc(l.windows, func(other *ast.WindowDef) bool { return other.Name == window.Name }) {
			return windowError("window %q is already defined", window.Name)
		}
		l.windows = append(l.windows, window)
	}
	return nil
}

// window returns the definition after OVER, with what it takes from the WINDOW clause.
func (l *level) window(over *ast.WindowDef) (*ast.WindowDef, error) {
	if over.Name == "" {
		return complete(over, l.windows)
	}
	return namedWindow(over.Name, l.windows)
}

func namedWindow(name string, defined []*ast.WindowDef) (*ast.WindowDef, error) {
	index := slices.IndexFunc(defined, func(w *ast.WindowDef) bool { return w.Name == name })
	if index < 0 {
		return nil, sqlstate.New(sqlstate.UndefinedObject, "window %q does not exist", name)
	}
	return complete(defined[index], defined[:index])
}

func complete(window *ast.WindowDef, defined []*ast.WindowDef) (*ast.WindowDef, error) {
	if window.Refname == "" {
		return window, nil
	}

	base, err := namedWindow(window.Refname, defined)
	switch {
	case err != nil:
		return nil, err
	case window.PartitionClause != nil || (window.OrderClause != nil && base.OrderClause != nil):
		return nil, windowError("cannot override a clause of window %q", window.Refname)
	case base.FrameOptions&frameIsGiven != 0:
		return nil, windowError("cannot copy window %q because it has a frame clause", window.Refname)
	}
	return &ast.WindowDef{
		PartitionClause: base.PartitionClause, OrderClause: slices.Concat(base.OrderClause, window.OrderClause),
		FrameOptions: window.FrameOptions, StartOffset: window.StartOffset, EndOffset: window.EndOffset,
	}, nil
}

func (c *compiler) over(s *scope, window *ast.WindowDef) (string, error) {
	var clauses, keys []string
	for _, node := range window.PartitionClause {
		v, err := c.resolved(s, node)
		if err != nil {
			return "", err
		}
		key, err := builtin.Key(v)
		if err != nil {
			return "", err
		}
		keys = append(keys, key)
	}
	if keys != nil {
		clauses = append(clauses, "PARTITION BY "+strings.Join(keys, ", "))
	}

	order, sorted, err := c.sortKeys(s, window.OrderClause, func(v builtin.Value) builtin.Value { return v })
	if err != nil {
		return "", err
	}
	if order != "" {
		clauses = append(clauses, "ORDER BY "+order)
	}

	if window.FrameOptions&frameIsGiven != 0 {
		frame, err := c.frame(s, window, sorted)
		if err != nil {
			return "", err
		}
		clauses = append(clauses, frame)
	}
	return strings.Join(clauses, " "), nil
}

func (c *compiler) frame(s *scope, window *ast.WindowDef, sorted []builtin.Value) (string, error) {
	if window.FrameOptions&frameGroups != 0 && len(sorted) == 0 {
		return "", windowError("GROUPS mode requires an ORDER BY clause")
	}

	var offsets [2]string
	for i, node := range []*ast.Node{window.StartOffset, window.EndOffset} {
		var err error
		if node != nil {
			offsets[i], err = c.frameOffset(s.seeing(namespace{}).in("a window's frame"), node, window.FrameOptions&frameRange != 0, sorted)
		}
		if err != nil {
			return "", err
		}
	}

	words := []struct {
		bit  int32
		text string
	}{
		{frameRange, "RANGE BETWEEN"}, {frameRows, "ROWS BETWEEN"}, {frameGroups, "GROUPS BETWEEN"},
		{startUnbounded, "UNBOUNDED PRECEDING AND"}, {startCurrent, "CURRENT ROW AND"},
		{startPreceding, offsets[0] + " PRECEDING AND"}, {startFollowing, offsets[0] + " FOLLOWING AND"},
		{endUnbounded, "UNBOUNDED FOLLOWING"}, {endCurrent, "CURRENT ROW"},
		{endPreceding, offsets[1] + " PRECEDING"}, {endFollowing, offsets[1] + " FOLLOWING"},
		{excludesCurrent, "EXCLUDE CURRENT ROW"}, {excludesGroup, "EXCLUDE GROUP"}, {excludesTies, "EXCLUDE TIES"},
	}
	var frame []string
	for _, word := range words {
		if window.FrameOptions&word.bit != 0 {
			frame = append(frame, word.text)
		}
	}
	return strings.Join(frame, " "), nil
}

func (c *compiler) frameOffset(s *scope, node *ast.Node, isRange bool, sorted []builtin.Value) (string, error) {
	t := types.Int8
	zero := "0"
	if isRange {
		if len(sorted) != 1 {
			return "", windowError("RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column")
		}

		switch by := sorted[0].Type; {
		case by.Is(types.Int2, types.Int4, types.Int8):
		case by.Is(types.Float8), by.Decimal.IsFixed:
			t = builtin.Loosened(by.Unmodified())
		case by.Is(types.Date, types.Timestamp, types.Timestamptz):
			t = types.Interval
			zero = "INTERVAL 0 DAY"
		default:
			return "", builtin.Unsupported("RANGE with an offset over this %s", by.SQLName).
				WithHint("Cast what the window is sorted by to a type such as numeric(18, 2).")
		}
	}

	v, err := c.expression(s, node)
	if err != nil {
		return "", err
	}
	if isRange && (!builtin.CanCast(v.Type, t, builtin.Implicit) || v.Type.Is(types.Numeric) && t.Is(types.Numeric) && !v.Type.Decimal.IsFixed) {
		return "", builtin.Unsupported("RANGE over %s with an offset of this %s", sorted[0].Type.SQLName, v.Type.SQLName)
	}
	v, err = c.Cast(v, t, builtin.Assignment)

	offset := "$1"
	if !isRange { // DuckDB's position of a row would overflow.
		offset = fmt.Sprintf("least($1, %d)", maxCount)
	}

	const invalidOffset = "22013"
	checked := builtin.Check("$1 IS NULL OR $1 < "+zero, invalidOffset, "a frame's offset must not be null or negative", offset)
	return builtin.Expand(checked, v.SQL), err
}
