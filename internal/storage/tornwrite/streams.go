package tornwrite

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// protectStreams protects the streams that a worker was restructuring when Redis stopped, and has Redis rewrite its
// append-only file if korvet's user may.
func (s *sweep) protectStreams(ctx context.Context, partitions []*partition) error {
	if len(partitions) == 0 {
		return nil
	}
	if !slices.ContainsFunc(partitions, func(p *partition) bool { return len(p.restructured) > 0 }) {
		// This rewrite keeps a torn append from reaching native readers, and removes those of earlier versions.
		err := s.startRewrite(ctx)
		if err != nil && s.first {
			s.log.Warn("if this Redis has crashed under korvet 0.7.0 or earlier, run BGREWRITEAOF before its next restart: "+
				"a torn write of that time could replace acknowledged records", "error", err)
		}
		return nil
	}

	// A rewrite is preferred, because the copy of a stream can exceed maxmemory.
	s.log.Info("Redis stopped during a compaction or merge: waiting until its append-only file is rewritten")
	rewriteErr := s.awaitRewrite(ctx)
	if rewriteErr != nil {
		s.log.Info("copying the affected streams instead of rewriting the append-only file", "reason", rewriteErr)
	}

	for _, p := range partitions {
		for i := range p.restructured {
			if err := s.protectStream(ctx, p, i, rewriteErr != nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// startRewrite also succeeds if another process has started one.
func (s *sweep) startRewrite(ctx context.Context) error {
	_, err := s.do(ctx, "BGREWRITEAOF")
	if err != nil && strings.Contains(err.Error(), "in progress") {
		return nil
	}
	return err
}

// awaitRewrite returns once any process's rewrite has replaced the file that the server has started from.
func (s *sweep) awaitRewrite(ctx context.Context) error {
	const poll = 100 * time.Millisecond
	if err := s.startRewrite(ctx); err != nil {
		return err
	}

	for wait.Sleep(ctx, poll) {
		info, err := s.do(ctx, "INFO", "persistence")
		if err != nil || !usesLoadedFile(info.Str) {
			return err
		}
		running := redisconn.InfoField(info.Str, "aof_rewrite_in_progress") == "1"
		scheduled := redisconn.InfoField(info.Str, "aof_rewrite_scheduled") == "1"
		if !running && !scheduled {
			return errors.New("the rewrite has failed: see the server's log")
		}
	}
	return ctx.Err()
}

// protectStream runs stream.lua until the i-th restructured stream is done.
func (s *sweep) protectStream(ctx context.Context, p *partition, i int, needsCopy bool) error {
	stream := p.keys.Stream
	if number := p.restructured[i]; number != p.open {
		stream = p.keys.Segment(number)
	}
	call := scriptCall{
		keys: []string{stream, p.keys.Leader, p.keys.Segments, s.streamCopyKey(p)},
		args: []string{p.restructuredAt(i), p.restructuredAt(i + 1), flag(needsCopy)},
	}

	for {
		replies, err := s.evalAll(ctx, streamScript, call)
		if err != nil || replies[0].Str != "MORE" {
			return err
		}
	}
}

// restructuredAt returns the number of the i-th restructured stream, or "" if there are fewer.
func (p *partition) restructuredAt(i int) string {
	if i >= len(p.restructured) {
		return ""
	}
	return redisio.Decimal(p.restructured[i])
}

// streamCopyKey is apart from the spare key, because its content must outlast a script.
func (s *sweep) streamCopyKey(p *partition) string { return s.spareKey(p.keys.Stream) + ":stream" }
