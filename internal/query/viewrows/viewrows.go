// Package viewrows writes the SQL that turns a materialized view's rows into records, and declares the columns in which the
// topic's table holds their values exactly. A value that no column can hold fails the query. See docs/reference/views.md.
package viewrows

import (
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/sqltype"
)

// Layout says how the rows of a query become records. Its expressions read the query's columns by their names.
type Layout struct {
	Columns []views.Column
	// Prefix is that of Kafka's columns in the table.
	Prefix string
	// Value gives the row as a JSON object.
	Value string
	// Key gives the text of the one key column, or a JSON object of several. It is empty if the whole row is the key.
	Key string
}

// The prefix is the usual one, unless the query has columns of its source that begin with it.
const (
	usualPrefix = "_kafka_"
	otherPrefix = "_view_"
)

// nullKey stands for NULL in a key of one column, since a compacted topic needs a key and the empty text is a value.
const nullKey = "chr(0)"

// New returns the layout for a query's columns. Its error has the cure.
func New(columns []result.Column, key []string) (*Layout, error) {
	l := &Layout{Prefix: usualPrefix}
	if slices.ContainsFunc(columns, func(c result.Column) bool { return strings.HasPrefix(strings.ToLower(c.Name), usualPrefix) }) {
		l.Prefix = otherPrefix
	}

	members := map[string]member{}
	var all []member
	for _, column := range columns {
		if err := typedcolumns.CheckColumnName(column.Name, l.Prefix); err != nil {
			return nil, fmt.Errorf("the column %q cannot be in a table: %w; give it another name with AS, or leave it out", column.Name, err)
		}
		f, err := encoder{column.Name}.form(sqltype.Parse(column.Type), sqltext.Identifier(column.Name), 0)
		if err != nil {
			return nil, fmt.Errorf("the column %q cannot be in a table: %w", column.Name, err)
		}

		l.Columns = append(l.Columns, views.Column{Name: column.Name, Type: f.declared})
		members[column.Name] = member{column.Name, f}
		all = append(all, members[column.Name])
	}
	l.Value = object(all)

	var keyMembers []member
	for _, name := range key {
		if _, isColumn := members[name]; !isColumn {
			return nil, fmt.Errorf("the query no longer has the key's column %q: replace the view", name)
		}
		keyMembers = append(keyMembers, members[name])
	}
	switch {
	case len(key) == 1:
		l.Key = "coalesce(" + keyMembers[0].text + ", " + nullKey + ")"
	case len(key) > 1:
		l.Key = object(keyMembers)
	}
	return l, nil
}

// Declaration returns the value of remote.storage.iceberg.columns.
func (l *Layout) Declaration() string {
	entries := make([]string, len(l.Columns))
	for i, column := range l.Columns {
		entries[i] = topicconfig.QuoteName(column.Name) + ":" + column.Type
	}
	return strings.Join(entries, ",")
}
