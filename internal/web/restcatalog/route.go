package restcatalog

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/security"
)

// call is a request that has matched a route.
type call struct {
	w     http.ResponseWriter
	r     *http.Request
	names []string // the path segments that matched the route's wildcards: namespace, table
}

// route is a path below /v1 with its handler for each method. Other methods get 405.
type route struct {
	path    string
	methods map[string]func(*Catalog, *call) error
}

// announced lists the endpoints that /v1/config advertises. Engines use the other routes without checking this list, or
// not at all.
var announced = []string{
	"GET /v1/{prefix}/namespaces",
	"GET /v1/{prefix}/namespaces/{namespace}",
	"HEAD /v1/{prefix}/namespaces/{namespace}",
	"GET /v1/{prefix}/namespaces/{namespace}/tables",
	"GET /v1/{prefix}/namespaces/{namespace}/tables/{table}",
	"HEAD /v1/{prefix}/namespaces/{namespace}/tables/{table}",
	commitEndpoint,
}

const commitEndpoint = "POST /v1/{prefix}/namespaces/{namespace}/tables/{table}"

type methods = map[string]func(*Catalog, *call) error

var routes = []route{
	{"config", methods{"GET": (*Catalog).getConfig}},
	{"namespaces", methods{"GET": (*Catalog).listNamespaces, "POST": refuse(noNamespaces)}},
	{"namespaces/*", methods{
		"GET": (*Catalog).getNamespace, "HEAD": (*Catalog).headNamespace, "DELETE": refuse(noNamespaces),
	}},
	{"namespaces/*/properties", methods{"POST": refuse(noNamespaces)}},
	{"namespaces/*/register", methods{"POST": refuse(noTables)}},
	{"namespaces/*/tables", methods{"GET": (*Catalog).listTables, "POST": refuse(noTables)}},
	{"namespaces/*/tables/*", methods{
		"GET": (*Catalog).loadTable, "HEAD": (*Catalog).headTable, "POST": (*Catalog).commitTable,
		"DELETE": refuse(noTables),
	}},
	{"namespaces/*/tables/*/metrics", methods{"POST": (*Catalog).discardMetrics}},
	{"namespaces/*/views", methods{"GET": noViews, "POST": refuse(onlyTables)}},
	{"namespaces/*/views/*", methods{"GET": noViews, "HEAD": noViews, "POST": noViews, "DELETE": noViews}},
	{"tables/rename", methods{"POST": refuse(noTables)}},
	{"transactions/commit", methods{"POST": (*Catalog).commitTransaction}},
}

const (
	noNamespaces = "the namespaces are set by korvet.namespace and cannot be changed through the catalog"
	noTables     = "tables belong to topics: set remote.storage.enable=true on a topic to create one, and delete the " +
		"topic to drop it"
	onlyTables = "the catalog does not support views"
)

func refuse(why string) func(*Catalog, *call) error {
	return func(*Catalog, *call) error { return unsupported(why) }
}

func noViews(_ *Catalog, q *call) error {
	name := strings.Join(q.names, ".")
	return problem{http.StatusNotFound, "NoSuchViewException", "there are no views: " + name}
}

// serve routes a request. If it returns an error, no response has been written yet.
func (c *Catalog) serve(w http.ResponseWriter, r *http.Request) error {
	path, err := segments(r.URL.EscapedPath())
	if err != nil {
		return badRequest("invalid path: " + err.Error())
	}
	for _, candidate := range routes {
		names, ok := match(strings.Split(candidate.path, "/"), path)
		if !ok {
			continue
		}
		handle, ok := candidate.methods[r.Method]
		if !ok {
			w.Header().Set("Allow", allowed(candidate.methods))
			return problem{
				http.StatusMethodNotAllowed, "UnsupportedOperationException",
				r.Method + " is not allowed for this path",
			}
		}
		if r.Method == http.MethodPost {
			r = r.WithContext(security.WithRoute(r.Context(), "POST "+endpoint.Catalog+"/v1/"+candidate.path))
		}
		return handle(c, &call{w: w, r: r, names: names})
	}
	return problem{
		http.StatusNotFound, "NoSuchEndpointException", "unknown endpoint " + r.URL.Path + ": start at /v1/config",
	}
}

func allowed(m methods) string {
	var list []string
	for method := range m {
		list = append(list, method)
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}

// segments splits and unescapes the path below /v1. It drops the specification's optional prefix segment, which korvet
// does not use but clients may be configured to send.
func segments(path string) ([]string, error) {
	parts := strings.Split(strings.Trim(path, "/"), "/")
	for i, p := range parts {
		name, err := url.PathUnescape(p)
		if err != nil {
			return nil, err
		}
		parts[i] = name
	}
	if parts[0] != "v1" {
		return nil, nil
	}
	parts = parts[1:]
	if len(parts) > 1 && !startsRoute(parts[0]) {
		parts = parts[1:]
	}
	return parts, nil
}

// startsRoute reports whether word is the first segment of any route.
func startsRoute(word string) bool {
	return slices.ContainsFunc(routes, func(r route) bool { return strings.Split(r.path, "/")[0] == word })
}

func match(pattern, path []string) (names []string, ok bool) {
	if len(pattern) != len(path) {
		return nil, false
	}
	for i, p := range pattern {
		switch {
		case p == "*":
			names = append(names, path[i])
		case p != path[i]:
			return nil, false
		}
	}
	return names, true
}
