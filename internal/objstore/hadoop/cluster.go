// Package hadoop reaches HDFS with Hadoop's settings. It adds what the client library lacks: contexts, concurrent
// requests, retries across a failover, synced writes and exclusive creation. See docs/adr/hdfs.md.
package hadoop

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/colinmarc/hdfs/v2"

	"github.com/korvet-io/korvet/internal/security/krbclient"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	defaultTimeout = 20 * time.Second
	// The pauses between the default attempts add up to 9 s, which covers a usual failover.
	defaultAttempts = 8
	firstPause      = 200 * time.Millisecond
	longestPause    = 2 * time.Second

	// Idle sessions are limited, because each renews its lease once a second.
	maxIdle  = 16
	idleLife = 30 * time.Second
	// sessionLife is far below the life of the data nodes' encryption key, which a client fetches only once.
	sessionLife = 10 * time.Minute
)

// Options are those of objstore.HDFS.
type Options struct {
	ConfDir           string
	Keytab, Principal string
	Timeout           time.Duration
	Attempts          int
}

// Cluster is one name service. It is safe for concurrent use, and need not be closed.
type Cluster struct {
	nameNodes   []string
	hint        string // follows the error if no name node answers
	client      hdfs.ClientOptions
	login       *krbclient.Login // nil without Kerberos
	replication int              // 0 leaves it to the name node
	timeout     time.Duration
	attempts    int

	umask            fs.FileMode
	aclsReplaceUmask bool // below a directory with a default ACL, as in POSIX

	mu   sync.Mutex
	idle []*Session
}

// Open reads the settings for the authority of an hdfs:// URL. It connects to nothing.
func Open(authority string, o Options) (*Cluster, error) {
	conf, err := loadSettings(o.ConfDir)
	if err != nil {
		return nil, err
	}

	c := &Cluster{timeout: cmp.Or(o.Timeout, defaultTimeout), attempts: cmp.Or(o.Attempts, defaultAttempts)}
	err = errors.Join(c.findNameNodes(conf, authority), c.readFileDefaults(conf), c.chooseLogin(conf, o))
	if err != nil {
		return nil, err
	}
	return c, nil
}

// Do runs an operation on a session of its own, and repeats it after failures that may pass. An attempt that has
// failed may have taken effect. Errors have the kinds of io/fs, or are syscall.EDQUOT or ErrNoNameNode.
func (c *Cluster) Do(ctx context.Context, operation func(*Session) error) error {
	s, err := c.Hold(ctx, operation)
	if err == nil {
		s.Release()
	}
	return err
}

// Hold is Do, but leaves the session to the caller, who must release it.
func (c *Cluster) Hold(ctx context.Context, operation func(*Session) error) (*Session, error) {
	backoff := wait.Backoff{First: firstPause, Max: longestPause}
	for attempt := 1; ; attempt++ {
		s, err := c.try(ctx, operation)
		if err == nil || attempt == c.attempts || ctx.Err() != nil || !mayPass(err) {
			return s, err
		}

		if !backoff.Sleep(ctx) {
			return nil, fmt.Errorf("%w, after %v", ctx.Err(), err)
		}
	}
}

func (c *Cluster) try(ctx context.Context, operation func(*Session) error) (*Session, error) {
	s, err := c.acquire(ctx)
	if err != nil {
		return nil, err
	}
	s.detach = context.AfterFunc(ctx, s.sockets.close)

	err = s.explain(operation(s))
	if err == nil {
		return s, nil
	}

	err = cmp.Or(ctx.Err(), err)
	if mayPass(err) {
		// The idle sessions lead to the same name node, and each would cost another attempt.
		s.sockets.close()
		c.closeIdle(func(*Session) bool { return true })
	}
	s.Release()
	return nil, err
}

func (c *Cluster) acquire(ctx context.Context) (*Session, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}

	c.closeIdle(func(s *Session) bool { return s.sockets.isClosed() })
	if s := c.takeIdle(); s != nil {
		return s, nil
	}
	return c.connect(ctx)
}

func (c *Cluster) takeIdle() *Session {
	c.mu.Lock()
	defer c.mu.Unlock()
	last := len(c.idle) - 1
	if last < 0 {
		return nil
	}

	s := c.idle[last]
	c.idle = c.idle[:last]
	s.expiry.Stop()
	return s
}

// keep adds a session to the idle ones, or closes it.
func (c *Cluster) keep(s *Session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.idle) == maxIdle || time.Since(s.began) > sessionLife || s.sockets.isClosed() {
		s.close()
		return
	}

	c.idle = append(c.idle, s)
	s.expiry = time.AfterFunc(idleLife, func() {
		c.closeIdle(func(other *Session) bool { return other == s })
	})
}

func (c *Cluster) closeIdle(selected func(*Session) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.idle = slices.DeleteFunc(c.idle, func(s *Session) bool {
		if !selected(s) {
			return false
		}
		s.expiry.Stop()
		s.close()
		return true
	})
}
