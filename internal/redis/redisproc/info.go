package redisproc

import (
	"context"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// replyLimit bounds the wait for a reply. A server can be silent for long while it forks or writes a snapshot.
const replyLimit = time.Minute

// connect opens a session with all rights to the server in a directory.
func connect(ctx context.Context, dir string) (*redisconn.Session, error) {
	dialing, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	conn, err := dial(dialing, dir)
	if err != nil {
		return nil, fmt.Errorf("connect to redis: %w", err)
	}
	return redisconn.NewSession(conn, conn), nil
}

// ask sends one command. A refusal is a resp.Error.
func ask(ctx context.Context, session *redisconn.Session, command ...string) (resp.Value, error) {
	replies, err := session.Call(ctx, replyLimit, command)
	if err == nil {
		err = replies[0].Err()
	}
	if err != nil {
		return resp.Value{}, fmt.Errorf("send %s to redis: %w", command[0], err)
	}
	return replies[0], nil
}

// call is ask for the server in a directory. It returns the text of the reply.
func call(ctx context.Context, dir string, command ...string) (string, error) {
	session, err := connect(ctx, dir)
	if err != nil {
		return "", err
	}
	defer session.Close()

	reply, err := ask(ctx, session, command...)
	return reply.Str, err
}

// sender is call for one server.
type sender func(ctx context.Context, command ...string) (reply string, _ error)

func (p *Process) send(ctx context.Context, command ...string) (string, error) {
	return call(ctx, p.dir, command...)
}

// cpuTime returns what a server has used since its start, without its forks.
func cpuTime(info string) time.Duration {
	user, _ := time.ParseDuration(redisconn.InfoField(info, "used_cpu_user") + "s")
	system, _ := time.ParseDuration(redisconn.InfoField(info, "used_cpu_sys") + "s")
	return user + system
}

// aofStatus is what Redis reports about its append-only file. Sizes are in bytes.
type aofStatus struct {
	size     int64 // of all its parts
	baseSize int64 // after the last rewrite
	buffered int64 // commands that are not in the file yet
	data     int64 // the memory in use, without the buffers of clients and replication

	writing       bool // the file is on, and its last write succeeded
	rewriting     bool // a rewrite is running or scheduled
	rewriteFailed bool
	saving        bool // a fork is writing a snapshot, to a replica or to the disk
	receiving     bool // the server is receiving or loading a full copy
	unlinked      bool // it is a replica without a primary

	rewritingFor time.Duration
}

func parseAOFStatus(info string) aofStatus {
	isSet := func(field string) bool { return redisconn.InfoNumber(info, field) == 1 }
	isOK := func(field string) bool { return redisconn.InfoField(info, field) == "ok" }
	return aofStatus{
		size:          redisconn.InfoNumber(info, "aof_current_size"),
		baseSize:      redisconn.InfoNumber(info, "aof_base_size"),
		buffered:      redisconn.InfoNumber(info, "aof_buffer_length"),
		data:          max(0, redisconn.InfoNumber(info, "used_memory")-redisconn.InfoNumber(info, "used_memory_overhead")),
		writing:       isSet("aof_enabled") && isOK("aof_last_write_status") && !isSet("loading"),
		rewriting:     isSet("aof_rewrite_in_progress") || isSet("aof_rewrite_scheduled"),
		rewriteFailed: !isOK("aof_last_bgrewrite_status"),
		saving:        isSet("rdb_bgsave_in_progress"),
		receiving:     isSet("master_sync_in_progress") || isSet("loading"),
		unlinked:      redisconn.InfoField(info, "master_link_status") == "down",
		rewritingFor:  time.Duration(max(0, redisconn.InfoNumber(info, "aof_current_rewrite_time_sec"))) * time.Second,
	}
}

// snapshotSize estimates the most that a rewrite or a snapshot writes. It can be too low for an uncompressed rewrite of
// a compressed file, which is therefore done only with ample room.
func (s aofStatus) snapshotSize() int64 { return min(s.data, s.size) }
