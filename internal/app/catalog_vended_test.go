package app

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/korvet-io/korvet/internal/config"
)

func TestEnginesGetAWorkingEndpointAndNotTheBrokersKey(t *testing.T) {
	var nodes [2]*httptest.Server
	for i := range nodes {
		nodes[i] = httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		defer nodes[i].Close()
	}
	r := config.Remote{Path: "s3://lake/tier"}
	r.S3 = config.S3{Region: "r", Endpoint: nodes[0].URL + "," + nodes[1].URL, AccessKeyID: "k", SecretAccessKey: "s"}
	r.Catalog.Vended.Enabled = true
	properties := vended(&r)

	for _, node := range nodes {
		got := properties(t.Context())
		if got["s3.endpoint"] != node.URL+"/" || got["s3.secret-access-key"] != "" {
			t.Errorf("got %v, want the endpoint %s and no key", got, node.URL)
		}
		node.Close()
	}
}
