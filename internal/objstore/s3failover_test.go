package objstore_test

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
)

// openNodes returns a store that neither retries nor times out, so that only a failover can save a request.
func openNodes(t *testing.T, log io.Writer, first, second *scripted) objstore.Store {
	return open(t, "s3://b", objstore.S3{
		Region: "r", Endpoint: first.URL + ", " + second.URL, PathStyle: true, AccessKeyID: "k", SecretAccessKey: "s",
		Attempts: 1, Timeout: time.Hour, Log: slog.New(slog.NewTextHandler(log, nil)),
	})
}

func serveRows(_ int, w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "rows") }

func requireRows(t *testing.T, s objstore.Store) {
	t.Helper()
	got, err := s.Read(t.Context(), "s3://b/k")
	if string(got) != "rows" {
		t.Fatalf("read %q, %v", got, err)
	}
}

func TestAnotherEndpointServesWhatOneFails(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(int, http.ResponseWriter, *http.Request){
		"stopped":        func(_ int, w http.ResponseWriter, _ *http.Request) { hangUp(w) },
		"hanging":        func(_ int, _ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"without quorum": func(_ int, w http.ResponseWriter, _ *http.Request) { refuse(w, 503, "ServiceUnavailable") },
		"without keys":   func(_ int, w http.ResponseWriter, _ *http.Request) { refuse(w, 403, "AccessDenied") },
		"without bucket": func(_ int, w http.ResponseWriter, _ *http.Request) { refuse(w, 404, "NoSuchBucket") },
	} {
		t.Run(name, func(t *testing.T) {
			var log strings.Builder
			failing := script(t, fail)
			defer failing.CloseClientConnections()
			working := script(t, serveRows)
			s := openNodes(t, &log, failing, working)

			requireRows(t, s)
			requireRows(t, s)

			if asked := strings.Join(failing.requests(), "\n"); strings.Count(asked, "/b/k") != 1 {
				t.Errorf("the failing endpoint should get only the first read:\n%s", asked)
			}
			if got := objstore.WorkingEndpoint(t.Context(), s); got != working.URL {
				t.Errorf("engines get %s, want %s", got, working.URL)
			}
			if strings.Count(log.String(), "failed="+failing.URL) != 1 {
				t.Errorf("the failure should be logged once:\n%s", &log)
			}
		})
	}
}

func TestAResponseThatHangsHalfwayIsAborted(t *testing.T) {
	t.Parallel()
	hanging := script(t, func(n int, w http.ResponseWriter, r *http.Request) {
		if n == 1 {
			_, _ = io.WriteString(w, "ro")
			w.(http.Flusher).Flush()
		}
		<-r.Context().Done()
	})
	defer hanging.CloseClientConnections()
	s := openNodes(t, io.Discard, hanging, script(t, serveRows))

	_, err := s.Read(t.Context(), "s3://b/k")
	if err == nil || !strings.Contains(err.Error(), "does not respond") {
		t.Errorf("the first attempt: %v", err)
	}
	requireRows(t, s)
}

func TestTheAnswerOfASlowEndpointIsFinal(t *testing.T) {
	t.Parallel()
	probedTwice := make(chan struct{})
	slow := script(t, func(n int, w http.ResponseWriter, _ *http.Request) {
		switch n {
		case 1:
			<-probedTwice
		case 3:
			close(probedTwice)
		}
		refuse(w, 404, "NoSuchKey")
	})
	other := script(t, serveRows)

	_, err := openNodes(t, io.Discard, slow, other).Read(t.Context(), "s3://b/k")
	if !errors.Is(err, objstore.ErrNotFound) || len(other.requests()) > 0 {
		t.Errorf("got %v, and the other endpoint %q", err, other.requests())
	}
}

func TestTheFirstEndpointIsUsedAgainWhenItWorks(t *testing.T) {
	first := script(t, func(n int, w http.ResponseWriter, _ *http.Request) {
		if n == 1 {
			hangUp(w)
		}
	})
	s := openNodes(t, io.Discard, first, script(t, serveRows))
	requireRows(t, s)

	deadline := time.Now().Add(time.Minute)
	for objstore.WorkingEndpoint(t.Context(), s) != first.URL {
		if time.Now().After(deadline) {
			t.Fatal("the second endpoint is still in use")
		}
	}
}

func TestWrongKeysAreReportedWhileAnEndpointIsDown(t *testing.T) {
	refusing := script(t, func(_ int, w http.ResponseWriter, _ *http.Request) { refuse(w, 403, "AccessDenied") })
	down := script(t, func(_ int, w http.ResponseWriter, _ *http.Request) { hangUp(w) })

	err := objstore.Check(t.Context(), openNodes(t, io.Discard, refusing, down), "s3://b")
	if !errors.Is(err, objstore.ErrDenied) {
		t.Errorf("got %v", err)
	}
}

// openDying returns a store whose first endpoint carries out the first request that has a text in its URL, and then
// stops without a response.
func openDying(t *testing.T, server *storetest.Server, text string) objstore.Store {
	upstream, err := url.Parse(server.Endpoint)
	must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(upstream)

	var mu sync.Mutex
	stopped := false
	dying := script(t, func(_ int, w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if !stopped && strings.Contains(r.URL.String(), text) {
			proxy.ServeHTTP(httptest.NewRecorder(), r)
			stopped = true
		}
		if stopped {
			hangUp(w)
		}
		proxy.ServeHTTP(w, r)
	})

	options := server.Options(dying.URL + "," + server.Endpoint)
	options.Attempts = 1
	return open(t, server.Location(), options)
}

func TestWritesContinueAtAnotherEndpoint(t *testing.T) {
	server := storetest.Start(t)

	large := bytes.Repeat([]byte("0123456"), 3<<20)
	s := openDying(t, server, "partNumber=2")
	must(t, s.Put(t.Context(), server.Location()+"/large", bytes.NewReader(large)))
	got, err := s.Read(t.Context(), server.Location()+"/large")
	if !bytes.Equal(got, large) || objstore.WorkingEndpoint(t.Context(), s) != server.Endpoint {
		t.Errorf("read %d of %d bytes: %v", len(got), len(large), err)
	}

	s = openDying(t, server, "commit")
	err = s.PutIfAbsent(t.Context(), server.Location()+"/commit", []byte("own"))
	got, _ = s.Read(t.Context(), server.Location()+"/commit")
	if !errors.Is(err, objstore.ErrExists) || string(got) != "own" {
		t.Errorf("a conditional write whose response was lost: %v, and it has stored %q", err, got)
	}
}
