package harness

import (
	"io"
	"net/http"
	"strconv"
	"strings"
)

// URL returns the URL of a path on the broker's HTTP port.
func (b *Broker) URL(path string) string {
	if b.https != nil {
		return "https://" + b.HTTPAddr + path
	}
	return "http://" + b.HTTPAddr + path
}

// direct ignores the environment's HTTP proxy, which Go does by itself only for loopback addresses.
var direct = &http.Transport{}

// HTTPClient returns a client that trusts the broker's HTTP port.
func (b *Broker) HTTPClient() *http.Client {
	if b.https == nil {
		return &http.Client{Transport: direct}
	}
	return &http.Client{Transport: &http.Transport{TLSClientConfig: b.https, DisableKeepAlives: true}}
}

// Get sends a GET request to the broker's HTTP port.
func (b *Broker) Get(path string) (status int, body string) {
	b.t.Helper()
	resp, err := b.HTTPClient().Get(b.URL(path))
	if err != nil {
		b.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	all, err := io.ReadAll(resp.Body)
	if err != nil {
		b.t.Fatal(err)
	}
	return resp.StatusCode, string(all)
}

// Metric returns the sum of a metric's samples over all label values; 0 if it has none.
func (b *Broker) Metric(name string) (sum float64) {
	b.t.Helper()
	_, body := b.Get("/metrics")
	for line := range strings.Lines(body) {
		if !strings.HasPrefix(line, name+" ") && !strings.HasPrefix(line, name+"{") {
			continue
		}
		value, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64)
		if err != nil {
			b.t.Fatalf("parse metric %q: %v", line, err)
		}
		sum += value
	}
	return sum
}
