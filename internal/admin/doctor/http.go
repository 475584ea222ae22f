package doctor

import (
	"context"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/metadata"
)

const httpFix = "check korvet.http.host, korvet.http.port and korvet.http.tls, " +
	"or run this check on the broker's machine"

// HTTP asks the broker at the URL in Subject for its own view of its health, compares its clock with ours and, if
// catalog is set, checks its REST catalog. It checks nothing else of a process that is not a broker of the cluster.
func (c Check) HTTP(ctx context.Context, ours endpoint.Identity, catalog bool) []Finding {
	before := time.Now()
	resp, body, err := get(ctx, c.Subject+"/readyz")
	const unchecked = "cannot check the broker's readiness and clock: "
	if err != nil {
		return []Finding{c.Warn(unchecked+err.Error(), httpFix)}
	}
	switch found := endpoint.IdentityIn(resp.Header); {
	case found.Cluster == "":
		return []Finding{c.Warn(unchecked+"the process on this port does not identify itself as a broker; "+
			"it is another program, a storage worker or a broker of version 0.2 or older", httpFix)}
	case found.Cluster != ours.Cluster:
		return []Finding{c.Warn(unchecked+"the broker on this port belongs to another cluster, "+found.Cluster, httpFix)}
	case found.Compare(ours) == endpoint.Copy:
		return []Finding{c.Warn(unchecked+"the broker on this port belongs to a copy of this cluster, or to its original",
			httpFix)}
	}
	findings := c.readiness(resp, body, before)
	if catalog {
		findings = append(findings, Check{Area: "catalog", Subject: c.Subject + "/iceberg"}.restCatalog(ctx)...)
	}
	return findings
}

// Unanswering asks the HTTP port at the URL in Subject why its broker cannot run the checks. It finds nothing unless
// isBroker accepts the response's headers.
func (c Check) Unanswering(ctx context.Context, isBroker func(http.Header) bool) []Finding {
	before := time.Now()
	resp, body, err := get(ctx, c.Subject+"/readyz")
	if err != nil || !isBroker(resp.Header) {
		return nil
	}
	return c.readiness(resp, body, before)
}

// readiness interprets the response to a request for /readyz that was sent after the time before.
func (c Check) readiness(resp *http.Response, body string, before time.Time) []Finding {
	const fix = "resolve the other findings, then read the broker's log"
	findings := []Finding{c.Pass("the broker is ready")}
	switch _, problems, _ := strings.Cut(body, "\n"); {
	case resp.StatusCode == http.StatusServiceUnavailable:
		findings[0] = c.Fail("the broker is not ready: "+body, fix)
	case resp.StatusCode != http.StatusOK:
		return []Finding{c.Warn("/readyz returns "+resp.Status, httpFix)}
	case problems != "":
		findings[0] = c.Warn("the broker reports: "+problems, fix)
	}
	if date, err := http.ParseTime(resp.Header.Get("Date")); err == nil {
		findings = append(findings, c.clock(date, before, time.Now()))
	}
	return findings
}

// restCatalog checks korvet's own Iceberg REST catalog at the URL in Subject.
func (c Check) restCatalog(ctx context.Context) []Finding {
	switch resp, _, err := get(ctx, c.Subject+"/v1/namespaces"); {
	case err != nil:
		return []Finding{c.Warn("cannot reach the catalog: "+err.Error(), httpFix)}
	case resp.StatusCode == http.StatusUnauthorized:
		return []Finding{c.Pass("the catalog responds and requires a login")}
	case resp.StatusCode != http.StatusOK:
		return []Finding{c.Fail("the catalog returns "+resp.Status,
			"make sure that the broker runs with the same korvet.storage.remote.* settings, and read its log")}
	}
	return []Finding{c.Pass("the catalog responds")}
}

// get returns a response, already closed, and the start of its body. It follows no redirects.
func get(ctx context.Context, url string) (*http.Response, string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, "", err
	}
	transport := http.Transport{TLSClientConfig: new(tlsPeer).config(), DisableKeepAlives: true}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return nil, "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 2<<10))
	return resp, strings.TrimSpace(string(body)), err
}

// httpSteps assumes that all brokers have our HTTP settings, because they do not register that address.
func (d diagnosis) httpSteps(nodes []metadata.Node, ours endpoint.Identity) (steps []Step) {
	scheme := "http://"
	seen := map[string]bool{}
	if d.HTTP.TLS.Enabled {
		scheme = "https://"
	}
	for _, n := range nodes {
		host := d.HTTP.Host
		if net.ParseIP(host).IsUnspecified() {
			host = strings.Trim(n.Host, "[]")
		}
		if seen[host] || d.HTTP.Port == 0 {
			continue
		}
		seen[host] = true
		url := scheme + net.JoinHostPort(host, strconv.Itoa(d.HTTP.Port))
		catalog := d.Storage.Remote.Path != "" && d.Storage.Remote.Catalog.Enabled
		steps = append(steps, func(ctx context.Context) []Finding {
			return Check{Area: "http", Subject: url}.HTTP(ctx, ours, catalog)
		})
	}
	return steps
}
