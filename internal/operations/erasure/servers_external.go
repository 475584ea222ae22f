package erasure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisfiles"
)

// catchUpLimit is how long a replica may take to get what its primary has.
const catchUpLimit = 30 * time.Second

// externalServer describes a server that korvet does not run. offset is the position in the replication stream that a
// replica must reach first.
func externalServer(o redisconn.Options, offset int64) Server {
	return Server{
		Name:    o.Address,
		Rewrite: func(ctx context.Context) ([]string, error) { return rewriteExternal(ctx, o, offset) },
		Advice: "repeat the command on its machine, as a Redis user with +bgrewriteaof +bgsave +config|get; or run " +
			"BGREWRITEAOF and BGSAVE there as far as it uses those files, delete older files in its directory, " +
			"and give --accept " + PlaceRedisFiles,
	}
}

// external is a connection to such a server, with what is known of its files.
type external struct {
	conn *redisconn.Server
	info string
	// files is nil unless this process can read the server's directory.
	files    redisfiles.Listing
	snapshot string // the path of its RDB file, if files is set
}

func rewriteExternal(ctx context.Context, o redisconn.Options, offset int64) (copies []string, _ error) {
	conn, err := redisconn.DialServer(ctx, o)
	if err != nil {
		return nil, err
	}
	defer conn.Close()

	// A replica that has not yet applied the deletions would write the erased records into its new files.
	limited, cancel := context.WithTimeout(ctx, catchUpLimit)
	defer cancel()
	info, err := conn.AwaitInfo(limited, func(info string) bool { return redisconn.InfoNumber(info, "master_repl_offset") >= offset })
	if err != nil {
		return nil, fmt.Errorf("wait for it to catch up: %w", err)
	}
	if redisconn.InfoField(info, "aof_enabled") == "" {
		return nil, errors.New("it does not say how it stores its data")
	}

	server := &external{conn: conn, info: info}
	server.listFiles(ctx)
	err = server.rewrite(ctx)
	if err != nil && !errors.Is(err, ErrNoFiles) {
		return nil, err // its current files are unchanged too, and must not be offered for deletion
	}
	return server.files.Unchanged(), err
}

// listFiles reads the server's directory, if the server is a process on this machine that works in it.
func (x *external) listFiles(ctx context.Context) {
	setting := func(name, otherwise string) string {
		value, _ := x.setting(ctx, name) // without the right, dir is unknown too
		return cmp.Or(value, otherwise)
	}

	dir := setting("dir", "")
	named, _ := os.Stat(dir)
	working, _ := os.Stat("/proc/" + redisconn.InfoField(x.info, "process_id") + "/cwd")
	if !os.SameFile(named, working) { // also if either is nil
		return
	}

	snapshot := setting("dbfilename", "dump.rdb")
	aof := setting("appendfilename", "appendonly.aof")
	parts := setting("appenddirname", "appendonlydir") + "*/*" + aof + "*"
	x.snapshot = filepath.Join(dir, snapshot)
	x.files, _ = redisfiles.List(dir, snapshot+"*", aof+"*", parts) // after an error it counts as remote
}

func (x *external) rewrite(ctx context.Context) error {
	hasAOF := redisconn.InfoNumber(x.info, "aof_enabled") == 1
	if hasAOF {
		if err := x.conn.RewriteAOF(ctx); err != nil {
			return err
		}
	}

	saves, err := x.needsSnapshot(ctx, hasAOF)
	if err == nil && saves {
		err = x.conn.SaveSnapshot(ctx)
	}

	hadAOF := redisconn.InfoNumber(x.info, "aof_last_rewrite_time_sec") >= 0
	switch {
	case err != nil, hasAOF:
		return err
	case hadAOF && x.files == nil:
		return errors.New("it has written an append-only file, which it no longer uses")
	case !saves:
		return ErrNoFiles
	}
	return nil
}

// needsSnapshot reports whether a server may have an RDB file, which a new one must replace. A server without an
// append-only file gets one only if it is known to have one, since it would load it after a restart.
func (x *external) needsSnapshot(ctx context.Context, hasAOF bool) (bool, error) {
	if x.files != nil {
		return x.files[x.snapshot] != nil || redisconn.InfoNumber(x.info, "rdb_bgsave_in_progress") == 1, nil
	}
	if hasAOF { // it ignores an RDB file at its start, so no counter shows one from an earlier run
		return true, nil
	}

	saved := redisconn.InfoNumber(x.info, "rdb_saves") > 0 || redisconn.InfoNumber(x.info, "rdb_last_bgsave_time_sec") >= 0
	loaded := redisconn.InfoNumber(x.info, "rdb_last_load_keys_loaded") > 0
	previousPrimary := strings.Trim(redisconn.InfoField(x.info, "master_replid2"), "0")
	wasReplica := redisconn.InfoField(x.info, "role") != "master" || previousPrimary != ""
	if saved || loaded || wasReplica {
		return true, nil
	}

	schedule, err := x.setting(ctx, "save")
	if err == nil && schedule == "" && redisconn.InfoField(x.info, "rdb_saves") == "" {
		return false, errors.New("before version 7, it does not say whether it has a snapshot")
	}
	return schedule != "", err
}

// setting returns "" for a setting that the server does not have.
func (x *external) setting(ctx context.Context, name string) (string, error) {
	v, err := x.conn.Do(ctx, "CONFIG", "GET", name)
	if err != nil {
		return "", fmt.Errorf("CONFIG GET: %w", err)
	}
	if len(v.Elems) != 2 {
		return "", nil
	}
	return v.Elems[1].Str, nil
}
