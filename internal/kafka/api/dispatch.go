package api

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/security/quota"
)

const keyApiVersions = 18

// Serve implements server.Handler. As in Kafka, an unsupported key or version closes the connection, because the layout
// of its response is unknown. Only ApiVersions responds to every version.
func (a *API) Serve(ctx context.Context, req *server.Request, reply func(server.Response, error)) {
	r := a.routes[req.Key]
	if r == nil || !r.needs.declared() {
		reply(nil, fmt.Errorf("serve request: unsupported api key %d version %d", req.Key, req.Version))
		return
	}
	if req.Version < r.min || req.Version > r.max {
		if req.Key == keyApiVersions {
			reply(kmsgResponse{a.handlers.clients.apiVersionsUnsupported()}, nil)
			return
		}
		reply(nil, fmt.Errorf("serve request: unsupported version %d of %s", req.Version, r.name))
		return
	}
	c := &call{ctx: ctx, req: req, route: r, base: a.log, audit: a.audit}
	c.noteLibrdkafkaRole()
	if req.Key != keyApiVersions { // it is served before login, when a client must not cause Redis commands
		if err := a.begin(c); err != nil {
			reply(nil, err)
			return
		}
	}
	a.throttle.timed(c, func() { r.serve(c, reply) })
}

// begin looks up the caller's rights and quota. Without current ACLs it fails, which closes the connection: clients
// retry after that, but give up after an authorization error.
func (a *API) begin(c *call) (err error) {
	a.cluster.Revalidate(c.ctx)
	c.access, err = a.acls.Access(c.ctx, c.req.Conn.Caller)
	if err != nil {
		return err
	}
	c.timeMeter = a.throttle.meter(c, quota.Request)
	a.throttle.charge(c, c.timeMeter, 0)
	return nil
}

// kmsgResponse is a response that kmsg encodes.
type kmsgResponse struct{ kmsg.Response }

// AppendTo appends the response header's tag section, if the version is flexible, and the body. ApiVersions never has
// the tag section, because the client does not know yet which versions the broker supports (KIP-511).
func (r kmsgResponse) AppendTo(dst []byte) []byte {
	if r.IsFlexible() && r.Key() != keyApiVersions {
		dst = append(dst, 0)
	}
	return r.Response.AppendTo(dst)
}
