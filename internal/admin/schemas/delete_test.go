package schemas

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
)

func TestDeleteSaysWhatAnotherRegistryHasChanged(t *testing.T) {
	mux := http.NewServeMux() // It has only Confluent's paths.
	mux.HandleFunc("DELETE /subjects/s/versions/{version}", func(w http.ResponseWriter, r *http.Request) {
		if r.PathValue("version") == "2" && r.URL.Query().Has("permanent") {
			http.Error(w, `{"error_code":42206,"message":"in use"}`, http.StatusUnprocessableEntity)
			return
		}
		fmt.Fprint(w, r.PathValue("version"))
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	client, err := sr.NewClient(sr.URLs(server.URL))
	if err != nil {
		t.Fatal(err)
	}

	deleted, err := Registry{client}.Delete(t.Context(), "s", Deletion{Versions: []int{1, 2}})
	if err != nil || fmt.Sprint(deleted) != "[1 2]" {
		t.Errorf("a soft delete: got %v, %v", deleted, err)
	}

	_, err = Registry{client}.Delete(t.Context(), "s", Deletion{Versions: []int{1, 2}, Permanent: true})
	if want := "version 2, after deleting [1]: it is now deleted softly"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
