package schemaapi

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/registry"
)

// operation returns the body of a response.
type operation func(context.Context, *request) (any, error)

type methods map[string]operation

type route struct {
	path    string
	methods methods
}

func routes(opt Options) []route {
	config := methods{"GET": reading(getConfig), "PUT": putConfig, "DELETE": deleteConfig}
	mode := methods{"GET": reading(getMode), "PUT": putMode, "DELETE": deleteMode}
	return []route{
		{"subjects", methods{"GET": reading(listSubjects)}},
		{"subjects/{subject}", methods{"POST": reading(lookUp), "DELETE": deleteSubject}},
		{"subjects/{subject}/delete", methods{"POST": deleteAtOnce}},
		{"subjects/{subject}/metadata", methods{"GET": reading(getByMetadata)}},
		{"subjects/{subject}/versions", methods{"GET": reading(listVersions), "POST": register}},
		{"subjects/{subject}/versions/{version}", methods{"GET": reading(getVersion), "DELETE": deleteVersion}},
		{"subjects/{subject}/versions/{version}/schema", methods{"GET": reading(onlyText(getVersion))}},
		{"subjects/{subject}/versions/{version}/referencedby", methods{"GET": reading(listReferrers)}},
		{"schemas", methods{"GET": reading(listSchemas)}},
		{"schemas/types", methods{"GET": constant([]schema.Format{schema.Avro, schema.JSON, schema.Protobuf})}},
		{"schemas/ids/{id}", methods{"GET": reading(getSchema)}},
		{"schemas/ids/{id}/schema", methods{"GET": reading(onlyText(getSchema))}},
		{"schemas/ids/{id}/subjects", methods{"GET": reading(listSubjectsOfSchema)}},
		{"schemas/ids/{id}/versions", methods{"GET": reading(listVersionsOfSchema)}},
		{"schemas/guids/{guid}", methods{"GET": reading(getSchema)}},
		{"schemas/guids/{guid}/ids", methods{"GET": reading(listIDs)}},
		{"compatibility/subjects/{subject}/versions", methods{"POST": reading(checkCompatibility)}},
		{"compatibility/subjects/{subject}/versions/{version}", methods{"POST": reading(checkCompatibility)}},
		{"compatibility/subjects/{subject}/import", methods{"POST": reading(checkImport)}},
		{"config", config},
		{"config/{subject}", config},
		{"mode", mode},
		{"mode/{subject}", mode},
		{"contexts", methods{"GET": constant([]string{defaultContext})}},
		{"v1/metadata/id", methods{"GET": getClusters(opt.ClusterID)}},
		{"v1/metadata/version", methods{"GET": constant(map[string]string{"version": opt.Version, "commitId": ""})}},
		{"", methods{"GET": constant(struct{}{}), "POST": constant(struct{}{})}},
	}
}

const defaultContext = "."

// read is an operation that changes nothing.
type read func(context.Context, *request, *registry.View) (any, error)

func reading(next read) operation {
	return func(ctx context.Context, q *request) (any, error) {
		view, err := q.registry.View(ctx, q.access)
		if err != nil {
			return nil, err
		}
		return next(ctx, q, view)
	}
}

func constant(response any) operation {
	return func(context.Context, *request) (any, error) { return response, nil }
}

// getClusters names the registry as Confluent's does by default.
func getClusters(clusterID func() string) operation {
	return func(context.Context, *request) (any, error) {
		clusters := map[string]string{"kafka-cluster": clusterID(), "schema-registry-cluster": "schema-registry"}
		return map[string]any{"id": "", "scope": map[string]any{"path": []string{}, "clusters": clusters}}, nil
	}
}

// match finds a request's operation, and parses its path and parameters into q. Serializers first ask for
// /associations, and rely on the 404 that an unknown path gets.
func (h *handler) match(w http.ResponseWriter, r *http.Request, q *request) (operation, error) {
	path, err := segments(r.URL)
	if err != nil {
		return nil, err
	}
	for _, route := range h.routes {
		pattern := strings.Split(route.path, "/")
		fits := func(p, segment string) bool { return strings.HasPrefix(p, "{") || p == segment }
		if !slices.EqualFunc(pattern, path, fits) {
			continue
		}
		handle := route.methods[r.Method]
		if handle == nil {
			w.Header().Set("Allow", strings.Join(slices.Sorted(maps.Keys(route.methods)), ", "))
			return nil, registry.Errorf(http.StatusMethodNotAllowed, "%s is not allowed for this path.", r.Method)
		}
		for i, p := range pattern {
			if err := q.parseSegment(p, path[i]); err != nil {
				return nil, err
			}
		}
		q.route = r.Method + " /" + route.path
		return handle, q.parseQuery()
	}
	return nil, registry.Errorf(http.StatusNotFound, "The schema registry has no such path.")
}

// segments splits and unescapes a path, and removes a prefix that names the default context.
func segments(u *url.URL) ([]string, error) {
	path := strings.Split(strings.Trim(u.EscapedPath(), "/"), "/")
	for i, segment := range path {
		path[i], _ = url.PathUnescape(segment) // EscapedPath is always valid
	}
	if len(path) < 2 || path[0] != "contexts" {
		return path, nil
	}
	name := strings.TrimPrefix(strings.Trim(path[1], ":"), defaultContext)
	_, err := registry.Unqualify(":." + name + ":")
	return path[2:], err
}
