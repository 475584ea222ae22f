package connection

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

func TestTheHTTPPortIsSoughtWhereTheBrokerWasReached(t *testing.T) {
	type listener = reportwire.HTTPListener
	for _, c := range []struct {
		listener listener
		host     string
		tls      bool
		want     string
	}{
		{listener{Port: 1}, "::1", false, "[http://[::1]:1]"},
		{listener{Port: 1, TLS: true}, "broker", false, "[https://broker:1]"},
		{listener{Port: 1}, "broker", true, "[https://broker:1]"},
		{listener{Port: 1}, "localhost", true, "[http://localhost:1]"},
		{listener{Port: 1, AdvertisedPort: 2}, "broker", false, "[http://broker:2 http://broker:1]"},
		{listener{Port: 1, Host: "internal"}, "broker", false, "[http://broker:1 http://internal:1]"},
		{listener{Port: 1, Host: "127.0.0.1"}, "broker", false, "[http://broker:1]"},
	} {
		if got := fmt.Sprint(listenerURLs(c.listener, c.host, c.tls)); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestAnotherProgramOnTheOnlyHTTPPortIsRefused(t *testing.T) {
	stranger := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/readyz" || r.Header.Get("Authorization") != "" {
			t.Errorf("another program got a request for %s with the headers %v", r.URL, r.Header)
		}
	}))
	defer stranger.Close()

	address, _ := url.Parse(stranger.URL) // it is valid
	_, err := (&HTTPPort{connection: &Flags{}, candidates: []*url.URL{address}}).Find(t.Context())
	if !strings.Contains(fmt.Sprint(err), "does not identify itself") {
		t.Errorf("with another program on the only port: %v", err)
	}
}

func TestNoPortIsGuessedForABrokerThatNamesNone(t *testing.T) {
	guess := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("the default port got a request for %s", r.URL)
	}))
	defer guess.Close()

	address, _ := url.Parse(guess.URL) // it is valid
	port := &HTTPPort{connection: &Flags{}, flag: "--catalog", candidates: []*url.URL{address}, untold: true}
	if _, err := port.Find(t.Context()); !strings.Contains(fmt.Sprint(err), "name it with --catalog") {
		t.Errorf("got %v", err)
	}
}
