package redisconn

import (
	"context"
	"errors"
	"net"
	"os"
	"time"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

const (
	probeInterval = time.Second
	probeTimeout  = 2 * time.Second
	// redialEvery is the number of probes after which the address is dialed even if the server is healthy, because a
	// replaced primary may not know that it was replaced.
	redialEvery = 5
)

// probe is a connection that only sends INFO. It represents all connections to the same server.
type probe struct {
	conn    *Conn // nil if not connected
	in      *resp.Reader
	pending bool // a request is waiting for its reply
}

// query reads the server's state. After errNoReply the next call waits for the same reply. Other errors close the
// connection.
func (p *probe) query(ctx context.Context) (s serverInfo, err error) {
	c := p.conn
	if c == nil {
		return s, net.ErrClosed
	}
	_ = c.SetDeadline(time.Now().Add(probeTimeout))
	defer context.AfterFunc(ctx, func() { _ = c.SetReadDeadline(time.Now()) })()
	if !p.pending {
		_, err = c.Write(appendInfoRequest(nil))
	}
	if err == nil {
		err = p.in.More(1)
		p.pending = errors.Is(err, os.ErrDeadlineExceeded)
		if p.pending {
			return s, errNoReply
		}
	}
	if err == nil {
		s, err = readInfo(p.in)
	}
	if err != nil {
		p.close()
	}
	return s, err
}

func (p *probe) close() {
	if p.conn != nil {
		_ = p.conn.Close()
	}
	*p = probe{}
}

// monitor dials the address whenever the current server does not respond as the primary.
func (e *Endpoint) monitor(ctx context.Context) {
	defer close(e.done)
	ticker := time.NewTicker(probeInterval)
	defer ticker.Stop()
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if n%redialEvery == 0 || !e.healthy(ctx) {
			e.redial(ctx)
		}
	}
}

func (e *Endpoint) healthy(ctx context.Context) bool {
	e.probing <- struct{}{}
	defer func() { <-e.probing }()
	if e.probe.pending {
		return false
	}
	s, err := e.probe.query(ctx)
	if err == nil {
		e.silent.Store(false)
		e.hasReplicas.Store(s.hasReplicas)
	} else if errors.Is(err, errNoReply) {
		e.noteSilence()
	}
	return err == nil && !s.replica && s.runID == e.probe.conn.server.runID
}

func (e *Endpoint) noteSilence() {
	e.silent.Store(true)
	if e.opts.dropSilent {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.closeAll()
	}
}

// redial finds out where the address leads now. Clients report their own failures to connect.
func (e *Endpoint) redial(ctx context.Context) {
	dialing, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	c, err := e.open(dialing)
	if err != nil {
		if errors.Is(err, errNoReply) || errors.Is(err, context.DeadlineExceeded) ||
			errors.Is(err, os.ErrDeadlineExceeded) {
			e.noteSilence()
		}
		return
	}
	if taken, _ := e.compare(ctx, c); !taken {
		_ = c.Close()
	}
}

// compare checks that a new connection leads to the same server as the probe. If it cannot confirm that, it takes the
// connection as the new probe, and closes all others unless the run id shows that the server is unchanged. A server
// that is merely slow keeps its connections, since it replies to the probe as soon as it replies to the new connection.
func (e *Endpoint) compare(ctx context.Context, c *Conn) (taken bool, err error) {
	select {
	case e.probing <- struct{}{}:
		defer func() { <-e.probing }()
	case <-ctx.Done():
		return false, errNoReply
	}
	silent := false
	if old := e.probe.conn; old != nil && old.server.runID == c.server.runID {
		s, err := e.probe.query(ctx)
		if ctx.Err() != nil {
			return false, errNoReply
		}
		if err == nil && s.runID == c.server.runID && s.replica == c.server.replica {
			return false, nil
		}
		silent = errors.Is(err, errNoReply)
	}
	err = e.register(c, func(current serverInfo) bool {
		return silent || c.server.hidden() || c.server.runID != current.runID
	})
	if err != nil {
		return false, err
	}
	e.probe.close()
	e.probe = probe{conn: c, in: resp.NewReaderSize(c, infoBuffer)}
	return true, nil
}
