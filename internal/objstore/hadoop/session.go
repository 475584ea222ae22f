package hadoop

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/colinmarc/hdfs/v2"
	krb "github.com/jcmturner/gokrb5/v8/client"

	"github.com/korvet-io/korvet/internal/security/krbclient"
)

// Session is a connection to the name node that was active when it began. One operation uses it at a time.
type Session struct {
	*hdfs.Client

	cluster *Cluster
	sockets *sockets
	began   time.Time
	detach  func() bool // from the context of its operation
	expiry  *time.Timer // while it is idle
}

// Release ends the use of a session.
func (s *Session) Release() {
	interrupted := !s.detach()
	if interrupted {
		s.sockets.close()
	}
	s.sockets.closeDataNodes()
	s.cluster.keep(s)
}

func (s *Session) close() {
	s.sockets.close()
	if s.Client != nil {
		_ = s.Close() // This stops the renewal of leases. The socket is closed already.
	}
}

// connect asks all name nodes at once, so that a hung one delays nothing, and returns a session with the active one.
func (c *Cluster) connect(ctx context.Context) (*Session, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	active := make(chan *Session)
	failed := make(chan error, len(c.nameNodes))
	for _, address := range c.nameNodes {
		go func() {
			s, err := c.connectTo(ctx, address)
			if err != nil {
				failed <- fmt.Errorf("%s: %w", address, err)
				return
			}
			select {
			case active <- s:
			case <-ctx.Done():
				s.close()
			}
		}()
	}

	var failures []error
	for len(failures) < len(c.nameNodes) && ctx.Err() == nil {
		select {
		case s := <-active:
			return s, nil
		case err := <-failed:
			failures = append(failures, err)
		case <-ctx.Done():
		}
	}
	if ctx.Err() != nil {
		return nil, fmt.Errorf("%w at %s%s: %w", ErrNoneActive, strings.Join(c.nameNodes, ", "), c.hint, ctx.Err())
	}
	return nil, c.noneActive(failures)
}

// noneActive returns a lasting error only if that of every name node is one.
func (c *Cluster) noneActive(failures []error) error {
	if !slices.ContainsFunc(failures, mayPass) {
		return failures[0]
	}

	var texts []string
	for _, err := range failures {
		texts = append(texts, err.Error())
	}
	slices.Sort(texts)
	return fmt.Errorf("%w: %s%s", ErrNoneActive, strings.Join(texts, "; "), c.hint)
}

func (c *Cluster) connectTo(ctx context.Context, address string) (*Session, error) {
	s := &Session{cluster: c, sockets: newSockets(c.timeout), began: time.Now()}
	detach := context.AfterFunc(ctx, s.sockets.close)
	defer detach()

	err := s.explain(krbclient.Guard(func() error { return s.logIn(address) }))
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *Session) logIn(address string) (err error) {
	login := s.cluster.login
	options := s.cluster.client
	options.Addresses = []string{address}
	options.NamenodeDialFunc = s.sockets.dialNameNode
	options.DatanodeDialFunc = s.sockets.dialDataNode
	if login != nil {
		options.KerberosClient, err = ownClient(login)
		if err != nil {
			return err
		}
	}

	s.Client, err = hdfs.NewClient(options)
	if err != nil && strings.Contains(err.Error(), "SASL handshake") && !s.sockets.wasInterrupted() {
		login.ForgetServiceTickets() // The name node's key may have changed.
		return fmt.Errorf("log in to the service %s: %w", options.KerberosServicePrincipleName, err)
	}

	if err == nil {
		err = s.limitKeyRequests()
	}
	if err == nil {
		_, err = s.Stat("/") // A standby refuses this.
	}
	if err != nil && login == nil && isHangUp(err) {
		return errHangUp
	}
	return err
}

// ownClient returns a client that shares the login's tickets but not its lists of KDCs, which gokrb5 shuffles in place.
func ownClient(login *krbclient.Login) (*krb.Client, error) {
	shared, err := login.Client()
	if err != nil {
		return nil, fmt.Errorf("%v", err) // A missing keytab must not pass for a missing object.
	}

	conf := *shared.Config
	conf.Realms = slices.Clone(conf.Realms)
	for i := range conf.Realms {
		conf.Realms[i].KDC = slices.Clone(conf.Realms[i].KDC)
	}
	own := *shared
	own.Config = &conf
	return &own, nil
}
