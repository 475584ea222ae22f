package doctor

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/objstore"
)

func TestASingleEndpointOnAMemberIsNamedWithItsFix(t *testing.T) {
	for endpoints, want := range map[string]string{
		"http://b:3900":               "=http://b:3900,http://a:3900,http://c:3900 ",
		"https://localhost":           "=https://localhost,https://a,https://b,https://c ",
		"http://b:3900,http://a:3900": "[]",
		"https://store.example":       "[]",
	} {
		check := Check{Area: "store", Subject: "s3://lake/tier"}
		got := fmt.Sprint(check.singleEndpoint(strings.Split(endpoints, ","), []string{"a:9093", "b:9093", "c:9093"}))
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q", endpoints, got, want)
		}
	}
}

func TestEachEndpointIsCheckedOnItsOwn(t *testing.T) {
	options := objstore.S3{Region: "r", PathStyle: true, AccessKeyID: "k", SecretAccessKey: "s", Attempts: 1}
	for _, status := range []int{http.StatusOK, http.StatusServiceUnavailable, http.StatusNotFound} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		defer node.Close()
		options.Endpoint += node.URL + ","
	}

	findings := checkEndpoints(t.Context(), options, "s3://lake/probe")

	for i, want := range []string{"serves the store", "korvet uses the others", "lacks an object"} {
		if got := fmt.Sprint(findings[i]); !strings.Contains(got, want) {
			t.Errorf("endpoint %d: got %s, want %q", i, got, want)
		}
	}
}
