package api

import (
	"context"
	"log/slog"
	"time"

	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/security/quota"
)

// call is the context of one request, passed to its handler along with the decoded body.
type call struct {
	// ctx ends with the connection.
	ctx   context.Context
	req   *server.Request
	route *route
	base  *slog.Logger
	audit *audit.Log

	access    acl.Access
	timeMeter *quota.Meter  // of request_percentage; nil without that quota
	throttle  time.Duration // reported in the response
	missing   missingTopic
}

func (c *call) version() int16 { return c.req.Version }

// log returns a logger whose lines name the request.
func (c *call) log() *slog.Logger {
	return c.base.With(
		slog.String("api", c.route.name),
		slog.Int("version", int(c.req.Version)),
		slog.Int("correlation_id", int(c.req.CorrelationID)),
		slog.String("client_id", c.req.ClientID),
		slog.String("remote", c.req.Conn.Remote.String()),
	)
}
