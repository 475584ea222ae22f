package tornwrite

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// protectStreams protects the streams that a worker was restructuring when Redis stopped, and has Redis rewrite its
// append-only file if korvet's user may.
func (s *sweep) protectStreams(ctx context.Context, partitions []*partition) error {
	if len(partitions) == 0 {
		return nil
	}
	if !slices.ContainsFunc(partitions, func(p *partition) bool { return len(p.restructured) > 0 }) {
		// korvet does not depend on this rewrite. It keeps a torn append from reaching native readers.
		_, err := s.doAll(ctx, []string{"BGREWRITEAOF"})
		return err
	}

	// A rewrite is preferred, because the copy of a stream can exceed maxmemory.
	s.log.Info("Redis stopped during a compaction or merge: waiting until its append-only file is rewritten")
	rewriteErr := s.primary.RewriteAOF(ctx)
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
