package console

import (
	"errors"
	"net/http"
	"slices"

	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
)

type viewList struct {
	Views []viewcatalog.Description `json:"views"`
}

func viewRoutes() []route {
	return []route{
		{"GET", "/views", "listViews", "The views that the caller may describe; POST /sql creates, changes and drops them", returning(listViews), nil},
		{"GET", "/views/{view}", "getView", "One view, with the age and the last error of a materialized one", returning(getView), nil},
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
