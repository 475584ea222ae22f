// Package viewsql reads the statements about views. They are the same in both dialects, and follow PostgreSQL's syntax. A
// view's query stays text. See docs/reference/views.md.
package viewsql

import "github.com/korvet-io/korvet/internal/metadata/views"

// Action is what a statement does.
type Action int

// The actions.
const (
	Create Action = iota + 1
	Drop
	Rename
	SetOptions
	Refresh
	CreateIndex
	DropIndex
	CommentOnView
	CommentOnColumn
	Show // SHOW VIEWS
)

// Kind is the kind of view that a statement names.
type Kind int

// The kinds.
const (
	Plain Kind = iota + 1
	Materialized
	// Either is for the statements that do not say, such as ALTER TABLE, with which tools rename views.
	Either
)

// Matches reports whether a view is of the kind.
func (k Kind) Matches(v *views.View) bool {
	return k == Either || v.IsMaterialized() == (k == Materialized)
}

// Name is that of a view or an index. Catalog and Schema are empty unless the statement gives them.
type Name struct{ Catalog, Schema, Name string }

// Statement is one statement. Each action uses only some of the fields.
type Statement struct {
	Action Action
	Kind   Kind
	Tag    string // names the statement as PostgreSQL does when it is complete, such as CREATE VIEW
	// Names has one view, except in Drop, which may have several, in DropIndex, which has indexes, and in Show.
	Names []Name

	OrReplace, IfExists, IfNotExists, Cascade bool

	ColumnNames []string
	Options     []Option
	Query       string
	QueryStart  int // the place of Query in the statement's text, in bytes

	NewName string
	Index   views.Index // Its name is empty if the statement gives none.
	Column  string
	Comment string // empty to remove it
}

// Option is an entry of WITH, SET or RESET.
type Option struct {
	Name, Value string
	IsReset     bool
}

// SyntaxError is a mistake in a statement.
type SyntaxError struct {
	Message string
	Offset  int // in bytes
}

func (e *SyntaxError) Error() string { return e.Message }
