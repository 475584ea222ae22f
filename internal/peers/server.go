package peers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/peers/election"
	"github.com/korvet-io/korvet/internal/peers/link"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// maxHandshakes bounds the connections that have not yet proved the secret.
	maxHandshakes = 256
	// roleWait is how long a request for the primary waits for this member to become it, since the caller may have
	// heard of an election first. It is less than callLimit.
	roleWait = time.Second
)

// server answers the connections of other members and of clients.
type server struct {
	opt         *Options
	disk        *disk
	board       *board
	coordinator *coordinator

	mu       sync.Mutex
	replicas map[int]net.Conn // the latest connection to Redis for each follower
}

// run accepts connections until ctx ends.
func (s *server) run(ctx context.Context) {
	var serving sync.WaitGroup
	defer serving.Wait()
	defer context.AfterFunc(ctx, func() { _ = s.opt.Listener.Close() })()
	handshakes := make(chan struct{}, maxHandshakes)
	for {
		socket, err := s.opt.Listener.Accept()
		if err != nil {
			if !wait.Sleep(ctx, reportInterval) { // such as a lack of file descriptors
				return
			}
			continue
		}
		select {
		case handshakes <- struct{}{}:
		default:
			_ = socket.Close()
			continue
		}
		serving.Go(func() {
			c, r, err := s.greet(ctx, socket)
			<-handshakes
			if err != nil {
				s.opt.Log.Debug("refused a connection to the peer port", "from", socket.RemoteAddr(), "error", err)
				return
			}
			s.serve(ctx, c, r)
		})
	}
}

// greet authenticates a connection and reads its request. It closes the connection if that fails.
func (s *server) greet(ctx context.Context, socket net.Conn) (*link.Conn, *request, error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	c, err := link.Accept(ctx, socket, s.opt.Secret)
	if err != nil {
		return nil, nil, err
	}
	keep := context.AfterFunc(ctx, func() { _ = c.Close() })
	r := new(request)
	err = c.Receive(r)
	if !keep() {
		err = errNoAnswer
	}
	if err != nil {
		_ = c.Close()
		return nil, nil, err
	}
	return c, r, nil
}

// serve answers a request, and closes the connection when its purpose has ended.
func (s *server) serve(ctx context.Context, c *link.Conn, r *request) {
	defer s.board.hold(c, always).Close()
	err := r.check(s.opt.Cluster, s.opt.ID, s.disk.read().Cluster)
	if err == nil {
		err = s.dispatch(ctx, c, r)
	}
	if err != nil {
		_ = c.Send(answer{Error: err.Error(), Mismatch: isMismatch(err)}) // the caller reports it
	}
}

// dispatch returns an error only if it has sent no answer.
func (s *server) dispatch(ctx context.Context, c *link.Conn, r *request) error {
	switch r.Purpose {
	case watchReports:
		s.sendReports(ctx, c)
		return nil
	case runRaft:
		return s.passToRaft(ctx, c, r)
	case replicate:
		return s.serveReplica(ctx, c, r)
	case useRedis:
		return s.serveClient(ctx, c)
	case acceptLoss:
		if err := s.coordinator.acceptLoss(); err != nil {
			return err
		}
		return s.sendStatus(c)
	case rewriteFiles:
		return s.serveRewrite(ctx, c, r)
	case syncFiles:
		return s.serveSync(ctx, c)
	case readStatus:
		return s.sendStatus(c)
	}
	return fmt.Errorf("this version of korvet does not know the request %q", r.Purpose)
}

func (s *server) sendStatus(c *link.Conn) error {
	status := s.board.view().status()
	return c.Send(answer{Status: &status})
}

func (s *server) sendReports(ctx context.Context, c *link.Conn) {
	for err := c.Send(answer{}); err == nil && ctx.Err() == nil; {
		own := s.board.view().own()
		_ = c.SetWriteDeadline(time.Now().Add(silenceLimit)) // the write reports a closed connection
		err = c.Send(own)
		interval, cancel := context.WithTimeout(ctx, reportInterval)
		_, _ = s.board.await(interval, func(v *view) bool { return v.own() != own })
		cancel()
	}
}

// passToRaft accepts only what is meant for this identity. Raft itself would let a member with a new disk vote in the
// name of its predecessor.
func (s *server) passToRaft(ctx context.Context, c *link.Conn, r *request) error {
	own := s.disk.read()
	agreement := s.coordinator.agreement.Load()
	if agreement == nil || r.Cluster != own.Cluster || r.ToIdentity != own.Identity {
		return errors.New("the machine has not joined the cluster under this identity")
	}
	if c.Send(answer{}) == nil {
		agreement.streams.serve(ctx, c)
	}
	return nil
}

func (s *server) serveClient(ctx context.Context, c *link.Conn) error {
	waiting, cancel := context.WithTimeout(ctx, roleWait)
	defer cancel()
	v, err := s.board.await(waiting, func(v *view) bool { return v.leads() && v.hasServingPrimary() })
	if err != nil {
		if problem := v.status().Problem; problem != "" {
			return errors.New(problem)
		}
		return errNotPrimary
	}
	redis, err := s.opt.DialRedis(ctx)
	if err != nil {
		return fmt.Errorf("connect to the primary's Redis: %w", err)
	}
	redis = s.board.hold(redis, servedIn(v.state.ElectionEpoch))
	_ = c.Send(answer{}) // after a failure, Splice ends at once
	link.Splice(ctx, c, redis)
	return nil
}

var errNotPrimary = errors.New("it is not the primary")

func (s *server) serveReplica(ctx context.Context, c *link.Conn, r *request) error {
	mayFollow := func(v *view) bool {
		admitted := r.From != election.None && v.state.Members[r.From] == r.Identity
		return admitted && v.state.ElectionEpoch == r.ElectionEpoch && v.leads()
	}
	waiting, cancel := context.WithTimeout(ctx, roleWait)
	defer cancel()
	if _, err := s.board.await(waiting, mayFollow); err != nil {
		return errNotPrimary
	}
	redis, err := s.opt.DialRedis(ctx)
	if err != nil {
		return fmt.Errorf("connect to the primary's Redis: %w", err)
	}
	redis = s.board.hold(redis, mayFollow)
	defer redis.Close()
	// Any account on the follower's machine can connect to its uplink, so the follower's Redis logs in by itself.
	if err := redisconn.LogOut(ctx, redis); err != nil {
		return err
	}
	s.replaceReplica(r.From, redis)
	own := newControl(s.opt)
	defer own.close()
	reading, err := own.read(ctx)
	if err != nil {
		return err
	}
	_ = c.Send(answer{Position: reading.Position}) // after a failure, Splice ends at once
	link.Splice(ctx, c, redis)
	return nil
}

// replaceReplica closes a follower's previous connection, so that WAIT does not count it twice.
func (s *server) replaceReplica(id int, c net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if previous := s.replicas[id]; previous != nil {
		_ = previous.Close()
	}
	s.replicas[id] = c
}
