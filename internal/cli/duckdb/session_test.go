package duckdb

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/query/hints"
	"github.com/korvet-io/korvet/internal/query/install"
)

const secret = "the-users-password"

// newCatalog returns a catalog that responds to a user's requests with body.
func newCatalog(t *testing.T, body string) *Catalog {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != secret || r.URL.Path != "/iceberg/v1/namespaces" {
			writeError(w, http.StatusUnauthorized, "NotAuthorizedException", "who are you")
			return
		}
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	address, err := url.Parse(server.URL + "/iceberg")
	if err != nil {
		t.Fatal(err)
	}
	login := func(r *http.Request) error {
		r.SetBasicAuth("ann", secret)
		return nil
	}
	return &Catalog{URL: address, Client: server.Client(), Authorize: login}
}

func TestNamespaceIsTheLiveOne(t *testing.T) {
	t.Parallel()
	for list, want := range map[string]string{
		`[["korvet"],["korvet_live"]]`:  "korvet_live",
		`[["a_live_live"],["a_live"]]`:  "a_live_live",
		`[["a_live"]]`:                  "a_live (copied)",
		`[]`:                            "",
		`[["several","levels"]] broken`: "",
	} {
		name, live, err := newCatalog(t, `{"namespaces":`+list+`}`).Namespace(t.Context())
		if err == nil && !live {
			name += " (copied)"
		}
		if name != want || (err != nil) != (want == "") {
			t.Errorf("%s: %q, %v, want %q", list, name, err, want)
		}
	}
}

func TestRelayLogsInOnlyForItsToken(t *testing.T) {
	t.Parallel()
	catalog := newCatalog(t, "the list")
	keys := &writeKeys{session: &Session{}, sent: &transcript{}}
	r, err := startRelay(catalog, func(cause string) { t.Errorf("warned of %q", cause) }, nil, &hints.Tables{}, keys)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	get := func(token string) (int, string) {
		request := httptest.NewRequest(http.MethodGet, r.URL()+"/v1/namespaces", nil)
		request.RequestURI = ""
		request.Header.Set("Authorization", "Bearer "+token)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = response.Body.Close() }()
		body, _ := io.ReadAll(response.Body)
		return response.StatusCode, string(body)
	}
	if status, body := get(r.Token); status != http.StatusOK || body != "the list" {
		t.Errorf("with the token: %d %s", status, body)
	}
	if status, _ := get(""); status != http.StatusUnauthorized {
		t.Errorf("without the token: %d", status)
	}
	catalog.Authorize = func(*http.Request) error { return errors.New("the token file is gone") }
	if status, body := get(r.Token); status != http.StatusBadGateway || !strings.Contains(body, "the token file is gone") {
		t.Errorf("after a failed login: %d %s", status, body)
	}
}

// runScript runs a shell script in the place of DuckDB. Such tests are not parallel, because a script cannot be started
// while another test's child has it open for writing.
func runScript(t *testing.T, s Session, script string) (out string, status int) {
	s.Program = filepath.Join(t.TempDir(), "duckdb")
	if err := os.WriteFile(s.Program, []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	var printed strings.Builder
	s.Catalog, s.Out = newCatalog(t, ""), &printed
	s.In = cmp.Or(s.In, io.Reader(strings.NewReader("")))
	s.Err = io.Discard
	status, err := s.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return printed.String(), status
}

func TestArgumentsHoldNoSecretAndKeepNamesAsText(t *testing.T) {
	s := Session{Namespace: `a"; b`, Query: "SELECT 'x'", Vars: []string{"AWS_ENDPOINT_URL=http://store:9000/it's"}}
	out, _ := runScript(t, s, `printf '%s\n' "$`+tokenVariable+`" "$@"`)
	token, arguments, _ := strings.Cut(out, "\n")
	if token == "" || strings.Contains(arguments, token) || strings.Contains(out, secret) {
		t.Errorf("the token is %q, and the arguments are:\n%s", token, arguments)
	}
	for _, want := range []string{`USE k."a""; b";`, `s3_endpoint = 'store:9000/it''s';`, "\n-c\nSELECT 'x'\n"} {
		if !strings.Contains(arguments, want) {
			t.Errorf("want %q in:\n%s", want, arguments)
		}
	}
}

func TestOnlyScriptsAreDecoded(t *testing.T) {
	const input = "\xff\xfea\x00\r\x00b\x00\r\x00\n\x00"
	for query, want := range map[string]string{"": "a\nb\n", "FROM read_blob('/dev/stdin')": input} {
		if got, _ := runScript(t, Session{Query: query, In: strings.NewReader(input), Vars: os.Environ()}, "cat"); got != want {
			t.Errorf("with the query %q, DuckDB read %q", query, got)
		}
	}
}

func TestAProxysLoginStaysOutOfTheArguments(t *testing.T) {
	s := Session{Vars: []string{"HTTP_PROXY=http://ann:p%40ss@proxy:3128/", "NO_PROXY=store"}}
	out, _ := runScript(t, s, `echo "$HTTP_PROXY $no_proxy $`+proxyPasswordVariable+`"; echo "$@"`)
	vars, arguments, _ := strings.Cut(out, "\n")
	if vars != "http://proxy:3128 store,localhost,127.0.0.1 p@ss" || strings.Contains(arguments, "p@ss") {
		t.Error(out)
	}
}

func TestTheAdvisedVersionIsTheTestedOne(t *testing.T) {
	pinned, err := os.ReadFile("../../../test/readers/python/cli.txt")
	if err != nil || !strings.Contains(string(pinned), "duckdb-cli=="+install.Version+"\n") {
		t.Errorf("the tests do not install DuckDB %s: %s%v", install.Version, pinned, err)
	}
}

func TestStatusIsThatOfDuckDB(t *testing.T) {
	for script, want := range map[string]int{
		"exit 0":     0,
		"exit 3":     3,
		"kill -9 $$": 137,
		"trap 'exit 5' TERM; kill -TERM $PPID; while :; do sleep 0.1; done": 5,
	} {
		if _, status := runScript(t, Session{Vars: os.Environ()}, script); status != want {
			t.Errorf("%s: status %d, want %d", script, status, want)
		}
	}
}
