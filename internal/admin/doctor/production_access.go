package doctor

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/metadata"
)

// The points of the checklist about who can reach the installation, and who watches it.

// addresses leaves it to the check of each advertised address that it leads to its broker.
func (l *checklist) addresses(_ context.Context, c Check) []Finding {
	if len(l.brokers.Live) == 0 {
		return []Finding{c.Fail("cannot be checked, because no broker is running", "start the brokers")}
	}

	var findings []Finding
	for _, n := range l.brokers.Live {
		if config.IsLoopback(n.Host) && len(n.Listeners) == 0 {
			findings = append(findings, c.Warn(fmt.Sprintf("broker %d advertises %s, which no other machine reaches", n.ID, n.Host),
				"set korvet.broker.advertised-host to a name that clients can resolve"))
		}
	}
	return c.orPass(findings, "no broker advertises only a loopback address")
}

// security asks every broker, because one without these settings exposes the whole cluster.
func (l *checklist) security(_ context.Context, c Check) []Finding {
	findings := l.eachBroker(c, func(broker string, s metadata.Safeguards) []Finding {
		if len(s.Off) == 0 {
			return nil
		}
		return []Finding{c.Fail(broker+" runs with "+strings.Join(s.Off, ", "), "follow 'korvet docs guides/security'")}
	})
	return c.orPass(findings, "every broker requires a login, applies ACLs, and has TLS on the ports that other machines reach")
}

func (l *checklist) storageAccess(ctx context.Context, c Check) []Finding {
	redis := c.Pass("only this installation's machines reach Redis; whoever can log in to one of them bypasses the ACLs")
	findings := []Finding{redis}
	if !l.runsRedis() {
		findings = c.orPass(l.redisFailures(c, "users"), "no other user of Redis is known to have korvet's keys")
	}

	remote := &l.Storage.Remote
	location, err := url.Parse(remote.Path)
	switch {
	case remote.Path == "" || err != nil:
		return findings
	case location.Scheme == "file":
		return append(findings, c.directoryAccess(location.Path))
	case strings.HasPrefix(location.Scheme, "s3"):
		return append(findings, c.bucketAccess(ctx, listingURL(location, &remote.S3)))
	}
	return append(findings, c.Pass("not checked: who may read "+remote.Path))
}

// directoryAccess fails if the directory and all its parents let every user in.
func (c Check) directoryAccess(dir string) Finding {
	path, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return c.Warn("cannot check who may read the store: "+err.Error(), "run this check on a broker's machine, as its user")
	}

	for {
		info, err := os.Stat(path)
		if err == nil && info.Mode()&0o001 == 0 {
			return c.Pass("the store's directory is closed to other users")
		}
		if path == filepath.Dir(path) {
			return c.Fail("every user of this machine can enter "+dir, "run 'chmod o-rwx' on it")
		}
		path = filepath.Dir(path)
	}
}

// listingURL returns the request that lists the first object below a location in S3.
func listingURL(location *url.URL, s3 *config.S3) string {
	endpoint := "https://s3." + cmp.Or(s3.Region, "us-east-1") + ".amazonaws.com"
	if endpoints := units.SplitList(s3.Endpoint); len(endpoints) > 0 {
		endpoint = strings.TrimRight(endpoints[0], "/")
	}

	query := url.Values{"list-type": {"2"}, "max-keys": {"1"}, "prefix": {strings.TrimPrefix(location.Path, "/")}}
	return endpoint + "/" + location.Host + "?" + query.Encode()
}

// bucketAccess tries to list the store without credentials.
func (c Check) bucketAccess(ctx context.Context, listing string) Finding {
	const fix = "check the bucket's policy yourself"
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, listing, nil)
	if err != nil {
		return c.Warn("cannot check who may read the store: "+err.Error(), fix)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return c.Warn("cannot check who may read the store: "+err.Error(), fix)
	}
	defer resp.Body.Close()

	switch resp.StatusCode {
	case http.StatusOK:
		return c.Fail("anyone who reaches the store can list the bucket without credentials", "remove its public access")
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusBadRequest:
		return c.Pass("the store refuses to list the bucket without credentials")
	}
	return c.Warn("cannot check who may read the store: it answers "+resp.Status, fix)
}

func (l *checklist) monitoring(_ context.Context, c Check) []Finding {
	findings := l.eachBroker(c, func(broker string, s metadata.Safeguards) []Finding {
		if s.Scraped {
			return nil
		}
		return []Finding{c.Warn("nothing has read the metrics of "+broker+" in the last ten minutes",
			"scrape its /metrics, and load the alert rules: see 'korvet docs guides/monitoring'")}
	})
	return c.orPass(findings, "every broker's metrics are read")
}
