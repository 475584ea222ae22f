package duckdb

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/korvet-io/korvet/internal/query/catalogrelay"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// The proxy's login reaches DuckDB in its environment, like the relay's token.
const (
	proxyUserVariable     = "KORVET_SQL_PROXY_USER"
	proxyPasswordVariable = "KORVET_SQL_PROXY_PASSWORD"
)

// proxySettings returns the variables and statements with which DuckDB uses the user's proxy only for other machines.
// DuckDB reads HTTP_PROXY itself, and fails every request, even a local one, unless that is just a host and a port.
func (s *Session) proxySettings() (vars []string, statements string) {
	direct := cmp.Or(s.variable("no_proxy"), s.variable("NO_PROXY"))
	if direct != "*" {
		direct = strings.TrimPrefix(direct+",localhost,"+catalogrelay.Host, ",")
	}
	vars = []string{"no_proxy=" + direct, "NO_PROXY=" + direct}

	given := strings.TrimSpace(s.variable("HTTP_PROXY"))
	if given == "" {
		return append(vars, "HTTP_PROXY="), ""
	}
	if !strings.Contains(given, "://") {
		given = "http://" + given
	}

	proxy, err := url.Parse(given)
	usable := err == nil && proxy.Scheme == "http" && proxy.Hostname() != "" && !strings.Contains(proxy.Hostname(), ":")
	if !usable {
		s.Warn("DuckDB runs without HTTP_PROXY, because it takes only proxies like http://USER:PASSWORD@HOST:PORT")
		return append(vars, "HTTP_PROXY="), ""
	}

	vars = append(vars, "HTTP_PROXY=http://"+proxy.Host)
	if proxy.User == nil {
		return vars, ""
	}
	password, _ := proxy.User.Password()
	vars = append(vars, proxyUserVariable+"="+proxy.User.Username(), proxyPasswordVariable+"="+password)
	return vars, fmt.Sprintf("SET http_proxy_username = getenv(%s); SET http_proxy_password = getenv(%s); ",
		sqltext.Literal(proxyUserVariable), sqltext.Literal(proxyPasswordVariable))
}
