package duckdb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
)

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func respond(status int, body string) *http.Response {
	w := httptest.NewRecorder()
	http.Error(w, body, status)
	return w.Result()
}

func TestServedCatalogIsUsedOnlyForFilesOutOfReach(t *testing.T) {
	missing := "file://" + t.TempDir() + "/v1.metadata.json"
	for name, c := range map[string]struct {
		location     string
		remoteStatus int
		want         string // what two loads cause
	}{
		"a readable file":     {"file://" + os.DevNull, 200, "local local"},
		"a bucket":            {"s3://lake/v1.metadata.json", 200, "local served served"},
		"a bucket with keys":  {"s3://own/v1.metadata.json", 200, "local local"},
		"a refused bucket":    {"gs://lake/v1.metadata.json", 403, "local served ping served served"},
		"a missing file":      {missing, 200, "local served served"},
		"a refused directory": {missing, 403, "local served ping served served"},
	} {
		var events []string
		broker := transportFunc(func(r *http.Request) (*http.Response, error) {
			base := strings.TrimSuffix(r.URL.Path, "/v1/namespaces/n/tables/t")
			if other, found := strings.CutPrefix(base, "/proxy/iceberg/"); found {
				events = append(events, other)
				return respond(c.remoteStatus, "{}"), nil
			}
			events = append(events, "local")
			return respond(http.StatusOK, fmt.Sprintf(`{"metadata-location":%q}`, c.location)), nil
		})
		catalog := &Catalog{
			URL:    CatalogURL(url.URL{Scheme: "http", Host: "broker", Path: "/proxy"}),
			Client: &http.Client{Transport: broker}, Authorize: func(*http.Request) error { return nil },
			PingKafka: func(context.Context) {
				events = append(events, "ping")
				c.remoteStatus = http.StatusOK
			},
		}
		transport := &chooser{catalog: catalog, warn: func(string) { events = append(events, "warning") }}
		transport.ownConfig = func(context.Context, string, loadedTable) map[string]string { return nil }
		transport.hasKeys = func() bool { return strings.HasPrefix(c.location, "s3://own") }

		for range 2 {
			load := httptest.NewRequest(http.MethodGet, catalog.URL.String()+"/v1/namespaces/n/tables/t", nil)
			response, err := transport.RoundTrip(load)
			if err != nil || response.StatusCode != http.StatusOK {
				t.Fatalf("%s: got %v, %v", name, response, err)
			}
		}
		if got := strings.Join(events, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestDuckDBKeepsItsOwnAccessToABucket(t *testing.T) {
	const secret = "create or replace temporary secret (TYPE s3, PROVIDER credential_chain);"
	for _, c := range []struct {
		query, variable, file string
		want                  bool
	}{
		{query: "SELECT secret, updated FROM t"},
		{query: "FROM t", variable: "AWS_ENDPOINT_URL=http://store"},
		{query: "FROM t", variable: "AWS_ACCESS_KEY_ID=a", want: true},
		{query: "FROM t", file: ".duckdbrc", want: true},
		{query: "FROM t", file: ".duckdb/stored_secrets/lake.duckdb_secret", want: true},
		{query: secret + "FROM t", want: true},
		{query: "SET s3_access_key_id = 'a'; FROM t", want: true},
		{query: ".read keys.sql", want: true},
		{query: "DELETE FROM korvet.t", want: true},
	} {
		home := t.TempDir()
		if err := os.CopyFS(home, fstest.MapFS{cmp.Or(c.file, "other"): {Data: []byte(secret)}}); err != nil {
			t.Fatal(err)
		}

		s := Session{Query: c.query, Vars: []string{"HOME=" + home, c.variable}}
		if got := s.usesBucketItself(&transcript{text: []byte(c.query)}); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestAReadWaitsForARestartButNotForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := errors.New("connection refused")
		responses := []*http.Response{nil, respond(503, "starting"), respond(206, "rows")}
		transport := fileTransport{transportFunc(func(*http.Request) (next *http.Response, _ error) {
			if len(responses) > 0 {
				next, responses = responses[0], responses[1:]
			}
			if next == nil {
				return nil, refused
			}
			return next, nil
		})}

		read := httptest.NewRequest(http.MethodGet, "/", nil)
		if response, err := transport.RoundTrip(read); err != nil || response.StatusCode != http.StatusPartialContent {
			t.Errorf("during a restart: %v, %v", response, err)
		}
		if _, err := transport.RoundTrip(read); !errors.Is(err, refused) {
			t.Errorf("without a broker: %v", err)
		}
	})
}
