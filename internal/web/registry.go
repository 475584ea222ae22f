package web

import (
	"net/http"
	"slices"
	"strings"
)

// registryRoots are the first segments of the paths of Confluent's schema registry, including unsupported ones.
var registryRoots = []string{
	"associations", "catalog", "compatibility", "config", "contexts", "dek-registry", "exporters", "mode", "schemas",
	"subjects", "v1",
}

// isForRegistry reports whether a request comes from a client of the schema registry, which can read only its errors.
func isForRegistry(r *http.Request) bool {
	root := pathRoot(r)
	if slices.Contains(registryRoots, root) {
		return true
	}
	mediaTypes := r.Header.Get("Accept") + r.Header.Get("Content-Type")
	return strings.Contains(mediaTypes, "application/vnd.schemaregistry") && !slices.Contains(serviceRoots, root)
}

// withRegistry keeps the registry's requests from every mux, which would answer some of them in HTML or plain text.
func (o *Options) withRegistry(others http.Handler) http.Handler {
	registry := o.Registry
	if registry == nil {
		registry = http.HandlerFunc(refuseRegistryRequest)
	}
	registry = o.Auth.require(registry, o.Auth.checkRequest, rejectRequest)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isForRegistry(r) {
			registry.ServeHTTP(w, r)
		} else {
			others.ServeHTTP(w, r)
		}
	})
}

func refuseRegistryRequest(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusNotFound, map[string]any{
		"error_code": http.StatusNotFound, "message": "This process does not serve the schema registry.",
	})
}
