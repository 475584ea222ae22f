package main

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
)

const baselineNamespace = "copies"

// baselineCatalog is a read-only Iceberg REST catalog of the tables that baseline.py has written below dir. With it,
// an engine takes the same steps to read a baseline as to read korvet's table.
func baselineCatalog(dir string, tables []queryTable) http.Handler {
	type object = map[string]any
	mux := http.NewServeMux()
	route := func(path string, answer func(*http.Request) (object, error)) {
		mux.HandleFunc("GET /v1/"+path, func(w http.ResponseWriter, r *http.Request) {
			body, err := answer(r)
			if err != nil {
				http.Error(w, err.Error(), http.StatusNotFound)
				return
			}
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(body) // the engine reports a broken response
		})
	}
	fixed := func(path string, body object) {
		route(path, func(*http.Request) (object, error) { return body, nil })
	}

	namespace := []string{baselineNamespace}
	prefix := "namespaces/" + baselineNamespace
	var identifiers []object
	for _, t := range tables {
		identifiers = append(identifiers, object{"namespace": namespace, "name": t.kind})
		route(prefix+"/tables/"+t.kind, func(*http.Request) (object, error) {
			path := filepath.Join(dir, t.kind, "metadata", "v1.metadata.json")
			metadata, err := os.ReadFile(path)
			return object{"metadata-location": "file://" + path, "metadata": json.RawMessage(metadata)}, err
		})
	}

	fixed("config", object{"defaults": object{}, "overrides": object{}})
	fixed(prefix, object{"namespace": namespace})
	fixed(prefix+"/tables", object{"identifiers": identifiers})
	route("namespaces", func(r *http.Request) (object, error) {
		if r.FormValue("parent") != "" {
			return object{"namespaces": []any{}}, nil
		}
		return object{"namespaces": []any{namespace}}, nil
	})
	return mux
}
