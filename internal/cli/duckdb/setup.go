package duckdb

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// tokenVariable passes the relay's token to DuckDB. Other users can read a command line, but not an environment.
const tokenVariable = "KORVET_SQL_TOKEN"

// setup returns the statements that attach the catalog at endpoint and select the namespace.
func (s *Session) setup(endpoint string) (string, error) {
	store, err := s.storeSettings()
	if err != nil {
		return "", err
	}
	if s.Query != "" && s.Catalog.inDirectory.Load() {
		// DuckDB would keep every served byte in memory for later queries, and there are none.
		store += "SET enable_external_file_cache = false; "
	}

	database := "k"
	if strings.EqualFold(strings.TrimSuffix(s.Namespace, liveSuffix), database) { // k.events would be ambiguous
		database = "korvet"
	}
	return fmt.Sprintf(
		"INSTALL iceberg; LOAD iceberg; %sATTACH '' AS %s (TYPE iceberg, ENDPOINT %s, TOKEN getenv(%s)); USE %[2]s.%[5]s;",
		store, database, literal(endpoint), literal(tokenVariable), identifier(s.Namespace)), nil
}

// storeSettings returns the statements for an S3 endpoint in the environment. DuckDB reads AWS's other variables by
// itself. Its secrets and what the catalog vends take precedence over these settings.
func (s *Session) storeSettings() (string, error) {
	given := cmp.Or(s.variable("AWS_ENDPOINT_URL_S3"), s.variable("AWS_ENDPOINT_URL"))
	if given == "" {
		return "", nil
	}
	u, err := url.Parse(given)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	if !isHTTP || u.Host == "" {
		return "", errors.New("AWS_ENDPOINT_URL must be a URL such as https://store:9000")
	}
	return fmt.Sprintf("INSTALL httpfs; LOAD httpfs; SET s3_endpoint = %s; SET s3_url_style = 'path'; "+
		"SET s3_use_ssl = %t; ", literal(u.Host+strings.TrimRight(u.Path, "/")), u.Scheme == "https"), nil
}

// environment returns DuckDB's variables. They keep requests to the relay away from any HTTP proxy.
func (s *Session) environment(token string) []string {
	direct := loopback
	if given := cmp.Or(s.variable("no_proxy"), s.variable("NO_PROXY")); given == "*" {
		direct = given
	} else if given != "" {
		direct = given + "," + loopback
	}
	own := []string{tokenVariable + "=" + token, "no_proxy=" + direct, "NO_PROXY=" + direct}
	return slices.Concat(s.Vars, own) // the last value of a variable counts
}

func (s *Session) variable(name string) (value string) {
	for _, entry := range s.Vars {
		if rest, ok := strings.CutPrefix(entry, name+"="); ok {
			value = rest
		}
	}
	return value
}

func literal(text string) string    { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
func identifier(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
