package console

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/query/sqltype"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// sqlSource is a topic that the caller may read, and that has a table or can get one from the caller. It can also be a
// view that the caller may read, whose name is then both Topic and Table.
type sqlSource struct {
	Topic  string `json:"topic"`
	Table  string `json:"table"` // empty if it has none
	IsView bool   `json:"view,omitempty"`
}

type sqlCatalog struct {
	ClusterID, Namespace string
	Sources              string // a JSON array of sqlSource
	Warning              string
	PostgresURL          string // empty if the port is off
}

// sqlPage reads no table, so it is quick with thousands. The page asks for a table's columns when it needs them.
func sqlPage(q *request) (*sqlCatalog, error) {
	page := &sqlCatalog{ClusterID: q.Metadata.Cluster.ID(), Namespace: q.Storage.Namespace, Sources: "[]"}
	page.PostgresURL = q.postgresURL()
	if q.Storage.Tier == nil {
		return page, nil
	}

	ctx, cancel := context.WithTimeout(q.ctx, detailTimeout)
	defer cancel()
	mayRead := func(topic string) bool { return q.access.Allows(acl.Read, acl.Topic, topic) }
	syncErr := q.Live.Sync(ctx, "", mayRead)
	set, viewsErr := q.Views.Views(q.ctx, viewcatalog.Draft{})
	page.Warning = q.warning(cmp.Or(syncErr, viewsErr))

	sources := []sqlSource{}
	for name := range set {
		if mayRead(name) {
			sources = append(sources, sqlSource{Topic: name, Table: name, IsView: true})
		}
	}
	for _, t := range q.Metadata.Topics.All() {
		table, hasTable := q.Metadata.Tables.TableOf(t.ID)
		mayCreate := !t.Internal() && q.access.Allows(acl.AlterConfigs, acl.Topic, t.Name)
		if mayRead(t.Name) && (hasTable || mayCreate) && !t.Config.MaterializedView {
			sources = append(sources, sqlSource{Topic: t.Name, Table: table.Name})
		}
	}
	slices.SortFunc(sources, func(a, b sqlSource) int { return strings.Compare(a.Topic, b.Topic) })

	text, err := json.Marshal(sources)
	page.Sources = string(text)
	return page, err
}

type tableColumns struct {
	Columns []inspect.Column `json:"columns"`
	Prefix  string           `json:"prefix" doc:"Of the names of Kafka's columns, such as offset."`
	Warning string           `json:"warning,omitempty" doc:"Why the columns of the newest records may be missing."`

	Fields []inspect.NestedField `json:"fields,omitempty" doc:"The fields of the structs within the columns."`
}

// getColumns loads the live table, which gives the table the columns of the records that are not yet copied.
func getColumns(q *request) (*tableColumns, error) {
	topic, err := q.topic(acl.Read)
	if err != nil {
		return nil, err
	}
	table, err := q.liveTable(topic)
	if err != nil {
		return nil, err
	}

	isTemporary := func(c inspect.Column) bool {
		return c.Role == typedcolumns.Pending.String() || c.Role == typedcolumns.Retired.String()
	}
	list := slices.DeleteFunc(table.Columns(), isTemporary)
	return &tableColumns{list, table.Names().Prefix, q.warning(table.viewErr), table.NestedFields()}, nil
}

// nestedFieldsOf is inspect.Table.NestedFields for columns that have DuckDB's types.
func nestedFieldsOf(columns []inspect.Column) (list []inspect.NestedField) {
	var add func(parent []string, t sqltype.Type)
	add = func(parent []string, t sqltype.Type) {
		if (t.Name == "LIST" || t.Name == "MAP") && len(t.Children) > 0 {
			add(parent, t.Children[len(t.Children)-1])
			return
		}

		for _, field := range t.Children {
			if field.Field != "" {
				path := append(slices.Clip(parent), field.Field)
				list = append(list, inspect.NestedField{Path: path, Type: field.Name})
				add(path, field)
			}
		}
	}

	for _, column := range columns {
		add([]string{column.Name}, sqltype.Parse(column.Type))
	}
	return list
}
