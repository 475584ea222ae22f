package engine

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/query/backfill"
	"github.com/korvet-io/korvet/internal/query/catalogrelay"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/util/lru"
)

// Table is a live or a copied table, as a query would see it.
type Table struct {
	Namespace, Name string // as they were asked for
	Columns         []iceberg.NestedField
	Stored          *catalogrelay.Table
}

// SQL returns the table's name in a query.
func (t *Table) SQL() string {
	return sqltext.Identifier(t.Namespace) + "." + sqltext.Identifier(t.Name)
}

// LoadTable reads a table's columns with the rights of the caller in ctx, without DuckDB. Its errors are of the type
// *Error, and have MissingTable if the caller sees no such table.
func (e *Engine) LoadTable(ctx context.Context, name string, isLive bool) (*Table, error) {
	t := &Table{Namespace: e.namespaceOf(isLive), Name: name}
	response, err := e.requestTable(ctx, tableName{t.Namespace, name}, http.Header{})
	if err != nil {
		return nil, err
	}

	t.Stored, t.Columns, err = backfill.ShownColumns(response.Bytes())
	if err != nil {
		return nil, failure(Failed, "%v", err)
	}
	return t, nil
}

// ListColumns is LoadTable for listings, which need only the columns. If those are as before, the catalog merely checks the
// caller's rights and the table's version. The caller must not modify the result.
func (e *Engine) ListColumns(ctx context.Context, name string, isLive bool) ([]iceberg.NestedField, error) {
	table := tableName{e.namespaceOf(isLive), name}
	header := http.Header{}
	known, isKnown := e.columns.get(table)
	if isKnown {
		header.Set(endpoint.ColumnsHeader, known.tag)
	}

	response, err := e.requestTable(ctx, table, header)
	if err != nil {
		return nil, err
	}
	if response.status == http.StatusNotModified {
		return known.columns, nil
	}

	_, columns, err := backfill.ShownColumns(response.Bytes())
	if err != nil {
		return nil, failure(Failed, "%v", err)
	}
	e.columns.put(table, taggedColumns{response.header.Get(endpoint.ColumnsHeader), columns})
	return columns, nil
}

func (e *Engine) namespaceOf(isLive bool) string {
	if isLive {
		return e.settings.liveNamespace()
	}
	return e.settings.Namespace
}

// requestTable returns a response with the status 200 or 304.
func (e *Engine) requestTable(ctx context.Context, table tableName, header http.Header) (*heldResponse, error) {
	missing := &Error{Kind: Invalid, Message: "there is no such table", MissingTable: table.Name}
	if strings.ContainsAny(table.Name, pathCharacters) || strings.Trim(table.Name, ".") == "" {
		return nil, missing
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer e.store.during(cancel)()

	path := "/v1/namespaces/" + url.PathEscape(table.Schema) + "/tables/" + url.PathEscape(table.Name)
	request, err := http.NewRequestWithContext(endpoint.WithQuery(ctx), http.MethodGet, "http://localhost"+path, nil)
	if err != nil {
		return nil, missing
	}
	request.Header = header
	response := &heldResponse{header: http.Header{}, status: http.StatusOK}
	e.settings.Catalog.ServeHTTP(response, request)

	switch {
	case ctx.Err() != nil:
		return nil, errorOfEnd(ctx)
	case response.status == http.StatusNotFound:
		return nil, missing
	case response.status != http.StatusOK && response.status != http.StatusNotModified:
		return nil, failure(kindOfStatus(response.status), "%s", catalogrelay.ErrorMessage(response.Bytes()))
	}
	return response, nil
}

// columnCacheBytes holds the columns of some thousand tables.
const columnCacheBytes = 16 << 20

// columnCache has the columns of the tables that were listed last. It is safe for concurrent use.
type columnCache struct {
	mu     sync.Mutex
	tables *lru.Cache[tableName, taggedColumns]
}

type taggedColumns struct {
	tag     string // of endpoint.ColumnsHeader
	columns []iceberg.NestedField
}

func newColumnCache() *columnCache {
	return &columnCache{tables: lru.New[tableName](lru.Options[taggedColumns]{MaxBytes: columnCacheBytes, Size: taggedColumns.size})}
}

// size is an estimate. The text of a type includes its nested fields.
func (t taggedColumns) size() int64 {
	const overhead = 128
	size := overhead
	for _, c := range t.columns {
		size += overhead + len(c.Name) + len(c.Doc) + 4*len(c.Type.String())
	}
	return int64(size)
}

func (c *columnCache) get(table tableName) (taggedColumns, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.tables.Get(table)
}

func (c *columnCache) put(table tableName, columns taggedColumns) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tables.Add(table, columns)
}
