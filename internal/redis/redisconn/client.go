package redisconn

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"time"

	"github.com/redis/rueidis"
)

// client closes its endpoint with it.
type client struct {
	rueidis.Client
	endpoint *Endpoint
}

func (c client) Close() {
	c.Client.Close()
	c.endpoint.Close()
}

// NewClient connects a rueidis client for commands that are few and small. timeout bounds one command.
func NewClient(o Options, timeout time.Duration) (rueidis.Client, error) {
	e := Open(o, slog.New(slog.DiscardHandler))
	option := rueidis.ClientOption{
		InitAddress: []string{o.Address},
		DialCtxFn: func(ctx context.Context, _ string, _ *net.Dialer, _ *tls.Config) (net.Conn, error) {
			c, err := e.Dial(ctx)
			if err != nil {
				return nil, err
			}
			return c, nil
		},
		ClientName:          "korvet",
		Dialer:              net.Dialer{Timeout: o.DialTimeout, KeepAlive: keepAlive}, // for rueidis's own HELLO and PING
		ConnWriteTimeout:    timeout,
		DisableCache:        true,
		ForceSingleClient:   true,
		PipelineMultiplex:   -1, // one connection is enough
		RingScaleEachConn:   8,
		ReadBufferEachConn:  32 << 10,
		WriteBufferEachConn: 32 << 10,
		BlockingPoolSize:    4,
	}
	c, err := rueidis.NewClient(option)
	if _, refused := errors.AsType[*rueidis.RedisError](err); refused { // a proxy without RESP3, and maybe without CLIENT
		option.AlwaysRESP2, option.ClientName = true, ""
		c, err = rueidis.NewClient(option)
	}
	if err != nil {
		e.Close()
		return nil, err
	}
	return client{c, e}, nil
}
