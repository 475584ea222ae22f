// Package redisproxy lets Redis clients on this machine reach the primary of a replicated cluster.
package redisproxy

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/peers/link"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// acceptPause follows a failure to accept, such as a lack of file descriptors.
	acceptPause = 250 * time.Millisecond
	// refusalLimit bounds how long a refused client may take to read the reason.
	refusalLimit = time.Second
)

// CheckAddress fails unless an address is host:port on the loopback interface. The proxy has no TLS.
func CheckAddress(address string) error {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("%q is not an address such as 127.0.0.1:6380", address)
	}
	ip, _ := netip.ParseAddr(host) // a name is not loopback
	if !ip.IsLoopback() && host != "localhost" {
		return fmt.Errorf("%q is not a loopback address such as 127.0.0.1:6380: the proxy has no TLS, "+
			"so run one on each reader's machine", address)
	}
	return nil
}

// Listen binds an address that passes CheckAddress.
func Listen(address string) (net.Listener, error) {
	if err := CheckAddress(address); err != nil {
		return nil, err
	}
	host, port, _ := net.SplitHostPort(address)
	if host == "localhost" { // whatever the name resolves to
		host = "127.0.0.1"
	}
	return net.Listen("tcp", net.JoinHostPort(host, port))
}

// Proxy forwards connections.
type Proxy struct {
	DialPrimary func(context.Context) (net.Conn, error)
	// OnError is told why a client was not served. It may be called concurrently.
	OnError func(error)
}

// Serve forwards each connection to the primary of that moment. When ctx ends it closes the listener and all
// connections, and returns.
func (p Proxy) Serve(ctx context.Context, l net.Listener) {
	var serving sync.WaitGroup
	defer serving.Wait()
	stop := context.AfterFunc(ctx, func() { _ = l.Close() })
	defer stop()
	for {
		client, err := l.Accept()
		if err == nil {
			serving.Go(func() { p.forward(ctx, client) })
			continue
		}
		if ctx.Err() != nil {
			return
		}
		p.OnError(err)
		wait.Sleep(ctx, acceptPause)
	}
}

func (p Proxy) forward(ctx context.Context, client net.Conn) {
	defer client.Close()
	primary, err := p.DialPrimary(ctx)
	if err == nil { // Any account of this machine can connect, so each client logs in by itself.
		err = redisconn.LogOut(ctx, primary)
	}
	if err == nil {
		link.Splice(ctx, client, primary)
	} else if ctx.Err() == nil {
		p.OnError(err)
		refuse(client, err)
	}
}

// refuse answers a client's first command with an error, as Redis does when it has too many clients.
func refuse(client net.Conn, reason error) {
	line := strings.Join(strings.Fields(reason.Error()), " ")
	_ = client.SetDeadline(time.Now().Add(refusalLimit)) // the client may have left, here and below
	_, _ = fmt.Fprintf(client, "-ERR %s\r\n", line)
	_, _ = io.Copy(io.Discard, client) // closing with unread input would discard the reply
}
