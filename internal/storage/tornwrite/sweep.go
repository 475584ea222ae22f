package tornwrite

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// Sweeper sweeps the servers of one installation.
type Sweeper struct {
	Namespace string
	Log       *slog.Logger
	// OnDamage is told of each partition that could not be repaired. It must be safe for concurrent use.
	OnDamage func(Damage)
}

// Damage is a partition that may lack records, because Redis has applied half of a compaction or a merge.
type Damage struct {
	Topic     string
	Partition int32
	End       int64 // of its log
}

// sweep is one pass over a server.
type sweep struct {
	Sweeper
	primary redisconn.NewPrimary
	log     *slog.Logger
	protect bool            // the append-only file may have a fragment that Redis has not applied yet
	first   bool            // no run of the server has been swept
	keys    map[string]bool // those that are still to be protected
}

// Sweep returns once a primary can be used. It implements redisconn.Expectation.Prepare. It may be repeated, and any
// number of processes may run it at once, also beside those that have finished it.
func (sw Sweeper) Sweep(ctx context.Context, primary redisconn.NewPrimary) error {
	s := &sweep{Sweeper: sw, primary: primary, log: sw.Log.With("redis", primary.Address)}
	mark := primary.KeyOn(sw.Namespace + ":storage:swept")
	replies, err := s.doAll(ctx, []string{"INFO", "persistence"}, []string{"GET", mark})
	if err != nil {
		return err
	}

	// korvet cuts fragments off the files of the servers that it runs. Even a server without a fragment needs the repair
	// if it has another run's mark: it may have got the result of one through replication, a snapshot or a rewrite.
	s.protect = !primary.Managed && usesLoadedFile(replies[0].Str)
	sweptRun := replies[1].Str
	if sweptRun == primary.RunID || sweptRun == "" && !s.protect {
		return nil
	}

	s.first = sweptRun == ""
	return s.run(ctx, mark)
}

// usesLoadedFile reports whether a server still appends to the file that it has started from, given its INFO.
func usesLoadedFile(info string) bool {
	rewritten := redisconn.InfoField(info, "aof_last_rewrite_time_sec") != "-1" &&
		redisconn.InfoField(info, "aof_last_bgrewrite_status") == "ok"
	return redisconn.InfoField(info, "aof_enabled") == "1" && !rewritten
}

func (s *sweep) run(ctx context.Context, mark string) error {
	began := time.Now()
	if err := s.listKeys(ctx); err != nil {
		return fmt.Errorf("list keys: %w", err)
	}
	if len(s.keys) == 0 { // A namespace that has been emptied must stay empty.
		return nil
	}

	// Any mark makes the next process finish this sweep, even if the file has been rewritten by then.
	if s.first {
		if err := s.setMark(ctx, mark, "begun"); err != nil {
			return err
		}
	}

	partitions, err := s.sweepPartitions(ctx)
	if err != nil {
		return fmt.Errorf("sweep partitions: %w", err)
	}
	if !s.protect {
		_, err := s.doAll(ctx, []string{"DEL", mark})
		return err
	}

	if err := s.protectKeys(ctx); err != nil {
		return fmt.Errorf("copy keys: %w", err)
	}
	if err := s.protectStreams(ctx, partitions); err != nil {
		return fmt.Errorf("copy streams: %w", err)
	}

	s.log.Info("protected the data from a write that a crash may have torn in Redis's append-only file",
		"partitions", len(partitions), "took", time.Since(began).Round(time.Millisecond))
	return s.setMark(ctx, mark, s.primary.RunID)
}

// setMark does nothing while the mark's slot is migrating. The next process then repeats the sweep.
func (s *sweep) setMark(ctx context.Context, mark, value string) error {
	_, err := s.doAll(ctx, []string{"EVAL", markLua, "1", mark, value})
	return err
}

func (s *sweep) listKeys(ctx context.Context) error {
	s.keys = map[string]bool{}
	for cursor := "0"; ; {
		page, err := s.do(ctx, "SCAN", cursor, "MATCH", redisconn.NamespacePattern(s.Namespace), "COUNT", "5000")
		if err != nil {
			return err
		}
		if len(page.Elems) != 2 {
			return resp.ErrProtocol
		}

		for _, key := range page.Elems[1].Elems {
			if !strings.HasPrefix(key.Str, s.Namespace+sparePrefix) {
				s.keys[key.Str] = true
			}
		}
		cursor = page.Elems[0].Str
		if cursor == "0" {
			return nil
		}
	}
}

// protectKeys copies the keys that sweepPartitions has left, such as those of topics, groups and transactions.
func (s *sweep) protectKeys(ctx context.Context) error {
	for keys := range slices.Chunk(slices.Collect(maps.Keys(s.keys)), pipelineLength) {
		var calls []scriptCall
		for _, key := range keys {
			calls = append(calls, scriptCall{keys: []string{key, s.spareKey(key)}})
		}
		if _, err := s.evalAll(ctx, keyScript, calls...); err != nil {
			return err
		}
	}
	return nil
}
