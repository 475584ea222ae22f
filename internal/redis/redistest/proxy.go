package redistest

import (
	"bytes"
	"net"
	"sync/atomic"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

// Proxy is one address in front of servers that fail over, like a DNS name: new connections go to the current target,
// and open ones stay where they are.
type Proxy struct {
	listener net.Listener
	target   atomic.Pointer[Server]
	hidden   []string
	before   atomic.Pointer[func()]
}

// StartProxy starts a proxy that ends with the test. It hides the named fields of INFO, as hosted services do.
func StartProxy(t testing.TB, target *Server, hidden ...string) *Proxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	p := &Proxy{listener: l, hidden: hidden}
	p.Point(target)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go p.serve(c)
		}
	}()
	return p
}

// URI is the proxy's address as a redis:// URI.
func (p *Proxy) URI() string { return "redis://" + p.listener.Addr().String() }

// Point sends new connections to another server.
func (p *Proxy) Point(target *Server) { p.target.Store(target) }

// BeforeCommand makes the proxy call f before it forwards each command, even within a pipeline.
func (p *Proxy) BeforeCommand(f func()) { p.before.Store(&f) }

func (p *Proxy) serve(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", p.target.Load().Addr())
	if err != nil {
		return
	}
	go p.forwardCommands(client, server)

	buf := make([]byte, 64<<10) // holds an INFO reply whole
	for {
		n, err := server.Read(buf)
		reply := buf[:n]
		for _, field := range p.hidden { // renaming keeps the reply's length
			reply = bytes.ReplaceAll(reply, []byte("\n"+field+":"), []byte("\n_"+field[1:]+":"))
		}
		if _, failed := client.Write(reply); err != nil || failed != nil {
			return
		}
	}
}

func (p *Proxy) forwardCommands(client, server net.Conn) {
	defer server.Close()
	commands := resp.NewReader(client)
	for {
		command, err := commands.Value()
		if err != nil {
			return
		}
		if before := p.before.Load(); before != nil {
			(*before)()
		}

		request := resp.AppendArray(nil, len(command.Elems))
		for _, arg := range command.Elems {
			request = resp.AppendBulk(request, arg.Str)
		}
		if _, err := server.Write(request); err != nil {
			return
		}
	}
}
