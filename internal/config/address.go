package config

import (
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/config/location"
)

// The messages here never repeat the value or a parser's error: both may hold a password.

const escapeHint = "; percent-encode /, ?, #, % and spaces in a password"

var mysqlDSN = regexp.MustCompile(`^(?:.*@)?(?:\w+(?:\([^)]*\))?)?/[^/]*$`)

// bareHost refuses a URL, a host with a port, a list and an unexpanded variable.
func bareHost(text string) string {
	if location.IsHost(text) {
		return ""
	}
	return "must be one host name or IP address, without a scheme or a port"
}

// isHostPort reports whether an address is one host with a port that can be dialed.
func isHostPort(address string) bool {
	host, port, _ := net.SplitHostPort(address)
	number, err := strconv.ParseUint(port, 10, 16)
	return err == nil && number > 0 && bareHost(host) == ""
}

// parseURI parses a URI that may hold a password. It fails if an unescaped # or ? has cut the password in two, which
// would make its first part the host or the port.
func parseURI(text string) (*url.URL, bool) {
	u, err := url.Parse(text)
	if err != nil {
		return nil, false
	}
	firstKey, _, _ := strings.Cut(u.RawQuery, "=")
	return u, !strings.Contains(u.Fragment+firstKey, "@")
}

// catalogURIProblem returns what is wrong with the URI of an external catalog of the given type, or "".
func catalogURIProblem(kind, uri string) string {
	scheme, rest, _ := strings.Cut(uri, "://")
	u, valid := parseURI(uri)
	switch {
	case uri == "":
	case kind == "rest" && !(valid && isHTTP(u)):
		return "must be http://host[:port] or https://host[:port]" + escapeHint
	case kind == "hive" && (!valid || u.Host == ""):
		return "must be thrift://host:port"
	case kind == "sql" && scheme == "sqlite" && meansHome(rest):
		return "must be sqlite:///absolute/path, without ~"
	case kind != "sql", scheme == "sqlite" && rest != "":
	case scheme == "postgres", scheme == "postgresql":
		if !valid || strings.Contains(u.EscapedPath(), "@") {
			return "must be postgres://user:password@host/database" + escapeHint
		}
	case scheme != "mysql" || !mysqlDSN.MatchString(rest):
		return "must be sqlite:///file, postgres://user:password@host/database or " +
			"mysql://user:password@tcp(host:port)/database"
	}
	return ""
}

// meansHome reports whether the source of an SQLite database begins with a ~ that is not the name of a folder.
func meansHome(source string) bool {
	file, _, _ := strings.Cut(source, "?")
	return strings.HasPrefix(strings.TrimPrefix(file, "/"), "~/") && !location.Exists(file)
}

// isHTTP reports whether u names a host, with the scheme http or https.
func isHTTP(u *url.URL) bool {
	return (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
}
