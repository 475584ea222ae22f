package web

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestRegistryClientsGetErrorsInJSON(t *testing.T) {
	console := func(mux *http.ServeMux) { mux.Handle("/", http.NotFoundHandler()) }
	handler := (&Options{Metrics: http.NotFoundHandler(), Console: console}).routes()
	for _, c := range []struct {
		path, accept string
		registry     bool
	}{
		{"/subjects", "", true},
		{"/schemas//ids/1", "", true},
		{"/exporters", "", true},
		{"/dek-registry/v1/keks", "", true},
		{"/v1/metadata/id", "", true},
		{"/anything", "application/vnd.schemaregistry.v1+json", true},
		{"/anything", "application/json", false},
		{"/metrics", "application/vnd.schemaregistry.v1+json", false},
	} {
		request, response := httptest.NewRequest(http.MethodGet, c.path, nil), httptest.NewRecorder()
		request.Header.Set("Accept", c.accept)
		handler.ServeHTTP(response, request)
		if response.Code != http.StatusNotFound || strings.Contains(response.Body.String(), `"error_code":404`) != c.registry {
			t.Errorf("%s: %d %s", c.path, response.Code, response.Body)
		}
	}
}
