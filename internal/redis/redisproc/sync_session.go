package redisproc

import (
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// flushPoll is the interval for polling a server that holds commands back from its append-only file.
const flushPoll = time.Millisecond

// syncSession is the connection on which syncs ask the server about its append-only file.
type syncSession struct {
	*redisconn.Session
	runID      string
	singleFile bool // the server is Redis 6.2, whose rewrites replace the one file that it has
	syncsAll   bool // it has been told to sync every write
}

func openSyncSession(ctx context.Context, dial func(context.Context) (net.Conn, error)) (*syncSession, error) {
	conn, err := dial(ctx)
	if err != nil {
		return nil, err
	}
	s := &syncSession{Session: redisconn.NewSession(conn, conn)}

	info, err := ask(ctx, s.Session, "INFO", "server")
	if err != nil {
		s.Close()
		return nil, err
	}
	s.runID = redisconn.InfoField(info.Str, "run_id")
	s.singleFile = strings.HasPrefix(redisconn.InfoField(info.Str, "redis_version"), "6.")
	return s, nil
}

// flush returns once the server has passed its commands so far to the kernel. While its own sync runs, it acknowledges
// commands and keeps them in a buffer, for up to two seconds.
func (s *syncSession) flush(ctx context.Context) error {
	baseSize, wantedSize := int64(-1), int64(0)
	for {
		info, err := ask(ctx, s.Session, "INFO", "persistence")
		if err != nil {
			return err
		}
		status := parseAOFStatus(info.Str)
		if !status.writing {
			return errors.New("the server does not write it")
		}

		// Under load the buffer is rarely empty, so this watches the file grow. A rewrite resets its size.
		if status.baseSize != baseSize {
			baseSize = status.baseSize
			wantedSize = status.size + status.buffered
		}
		if status.buffered == 0 || status.size >= wantedSize {
			return s.protectRewrite(ctx, status.rewriting)
		}
		if !wait.Sleep(ctx, flushPoll) {
			return ctx.Err()
		}
	}
}

// protectRewrite keeps a rewrite from undoing a sync. Redis 6.2 adds the latest commands to its new file and renames
// that over the old one, and it syncs them first only with appendfsync always.
func (s *syncSession) protectRewrite(ctx context.Context, rewriting bool) error {
	if !s.singleFile || (!rewriting && !s.syncsAll) {
		return nil
	}

	policy := "everysec"
	if rewriting {
		policy = "always"
	}
	s.syncsAll = rewriting
	_, err := ask(ctx, s.Session, "CONFIG", "SET", "appendfsync", policy)
	return err
}
