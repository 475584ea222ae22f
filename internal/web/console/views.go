package console

import (
	"context"
	"errors"
	"net/http"
	"reflect"
	"slices"

	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
	"github.com/korvet-io/korvet/internal/query/viewexport"
)

type viewList struct {
	Views []viewcatalog.Description `json:"views"`
}

func viewRoutes() []route {
	export := streaming[viewexport.Response]("application/json", exportViews)
	export.body = reflect.TypeFor[viewexport.Request]()
	return []route{
		{"GET", "/views", "listViews", "The views that the caller may describe; POST /sql creates, changes and drops them", returning(listViews), nil},
		{"GET", "/views/{view}", "getView", "One view, with the age and the last error of a materialized one", returning(getView), nil},
		{"GET", "/views/{view}/columns", "getViewColumns", "The columns of a view, with DuckDB's types", returning(getViewColumns), nil},
		{"POST", "/sql/views", "exportViews", "The caller's views as queries for another DuckDB, as korvet sql needs them", export, nil},
	}
}

func listViews(q *request) (viewList, error) {
	list, err := q.Views.List(q.ctx)
	if failed, ok := errors.AsType[*engine.Error](err); ok {
		return viewList{}, q.sqlError(failed)
	}
	return viewList{Views: list}, err
}

func getView(q *request) (viewcatalog.Description, error) {
	name := q.http.PathValue("view")
	list, err := listViews(q)
	if err != nil {
		return viewcatalog.Description{}, err
	}

	i := slices.IndexFunc(list.Views, func(d viewcatalog.Description) bool { return d.Name == name })
	if i < 0 {
		return viewcatalog.Description{}, failure(http.StatusNotFound, "there is no view %.200s", name)
	}
	return list.Views[i], nil
}

func getViewColumns(q *request) (*tableColumns, error) {
	view, err := getView(q)
	if err != nil {
		return nil, err
	}

	columns, err := q.viewColumns(q.ctx, view.Name)
	return &tableColumns{Columns: columns, Fields: nestedFieldsOf(columns)}, err
}

// viewColumns may run DuckDB, so the caller must be one who can run queries.
func (q *request) viewColumns(ctx context.Context, name string) ([]inspect.Column, error) {
	if status, _ := getSQL(q); !status.Enabled {
		return nil, failure(http.StatusNotImplemented, "%s", status.Reason)
	}

	var columns []result.Column
	set, err := q.Views.Views(ctx, viewcatalog.Draft{})
	if err == nil {
		columns, err = q.Views.Columns(ctx, set, name)
	}
	if failed, ok := errors.AsType[*engine.Error](err); ok {
		return nil, q.sqlError(failed)
	}

	list := make([]inspect.Column, len(columns))
	for i, column := range columns {
		list[i] = inspect.Column{Name: column.Name, Type: column.Type}
	}
	return list, err
}

// exportViews changes nothing, so it does not wait for the end of an outage as other POST requests do.
func exportViews(q *request) error {
	var body viewexport.Request
	if err := q.decodeBody(&body); err != nil {
		return err
	}

	response, err := q.Views.Export(q.ctx, body)
	if failed, ok := errors.AsType[*engine.Error](err); ok {
		return q.sqlError(failed)
	} else if err != nil {
		return err
	}
	writeJSON(q.w, http.StatusOK, response)
	return nil
}
