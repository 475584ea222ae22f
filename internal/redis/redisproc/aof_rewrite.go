package redisproc

import (
	"context"
	"fmt"
	"strconv"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// minRewriteGain is the least space that is worth a rewrite of the append-only file.
const minRewriteGain = 4 << 20

// aofStatus is what Redis reports about its append-only file, in bytes.
type aofStatus struct {
	size   int64 // of all its parts
	memory int64 // in use, which approximates the size after a rewrite
}

// ShrinkAOF starts a rewrite of the append-only file if that frees at least half of it, and needs no more than room
// bytes. Redis itself rewrites the file only as it grows, and so keeps deleted records on a disk that takes no more.
func (p *Process) ShrinkAOF(ctx context.Context, room int64) error {
	_, err := p.rewriteAOF(ctx, func(s aofStatus) bool {
		worthwhile := s.size-s.memory >= max(s.memory, minRewriteGain)
		return worthwhile && s.memory <= room
	})
	return err
}

// rewriteAOF starts a rewrite if it is wanted, unless Redis is busy with the file or cannot write to it.
func (p *Process) rewriteAOF(ctx context.Context, wanted func(aofStatus) bool) (started bool, _ error) {
	client, err := connect(p.port)
	if err != nil {
		return false, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	info, err := client.Do(ctx, client.B().Info().Build()).ToString()
	if err != nil {
		return false, fmt.Errorf("ask redis for INFO: %w", err)
	}

	isSet := func(field string) bool { return infoNumber(info, field) == 1 }
	busy := isSet("loading") || isSet("aof_rewrite_in_progress") || isSet("aof_rewrite_scheduled")
	writing := isSet("aof_enabled") && redisconn.InfoField(info, "aof_last_write_status") == "ok"
	status := aofStatus{size: infoNumber(info, "aof_current_size"), memory: infoNumber(info, "used_memory")}
	if busy || !writing || !wanted(status) {
		return false, nil
	}

	if err := client.Do(ctx, client.B().Bgrewriteaof().Build()).Error(); err != nil {
		return false, fmt.Errorf("rewrite the append-only file: %w", err)
	}
	return true, nil
}

// infoNumber returns a field of INFO, or 0 if it is missing.
func infoNumber(info, name string) int64 {
	n, _ := strconv.ParseInt(redisconn.InfoField(info, name), 10, 64)
	return n
}
