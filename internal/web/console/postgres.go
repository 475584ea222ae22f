package console

import (
	"fmt"
	"net"
	"net/url"
	"strconv"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/util/shellword"
)

// PostgresPort describes the broker's PostgreSQL port.
type PostgresPort struct {
	Host   string // empty if it listens wherever the console does
	Port   int    // 0 if it is off
	HasTLS bool
}

// postgresURL returns the caller's connection string, without a password. It is empty if the port is off.
func (q *request) postgresURL() string {
	port := q.opt.Postgres
	if port.Port == 0 {
		return ""
	}

	host := port.Host
	if host == "" {
		host = endpoint.Origin(q.http).Hostname()
	}
	address := url.URL{Scheme: "postgresql", Host: net.JoinHostPort(host, strconv.Itoa(port.Port)), Path: q.Storage.Namespace}
	if q.opt.Auth != nil {
		address.User = url.User(security.CallerFrom(q.ctx).Principal.Name())
	}
	if port.HasTLS {
		address.RawQuery = "sslmode=verify-full"
	}
	return address.String()
}

// psqlSnippets returns none if the port is off.
func (q *request) psqlSnippets(table string) []snippet {
	address := q.postgresURL()
	if address == "" {
		return nil
	}
	query := "SELECT * FROM " + sqltext.Identifier(table) + " LIMIT 10"
	return []snippet{{"psql", fmt.Sprintf("psql %s \\\n  -c %s", shellword.Quote(address), shellword.Quote(query))}}
}
