package peers

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/peers/election"
	"github.com/korvet-io/korvet/internal/redis/rdb"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

const (
	// replicaUser is the only Redis user that may replicate, because WAIT would count any other replica as a member. Its
	// password is the cluster's id, which is random, and which only the members know in full.
	replicaUser = "korvet-replica"

	// The replication backlog lets a follower catch up after a short cut without a copy of all data. It takes a share
	// of maxmemory.
	backlogShare    = 16
	minBacklogBytes = 1 << 20
	maxBacklogBytes = 512 << 20
)

// writeEpochLua also works on a full Redis, which accepts any write of a script after a deletion.
const writeEpochLua = "redis.call('DEL', KEYS[1]) return redis.call('SET', KEYS[1], ARGV[1])"

// control reads this machine's Redis and gives it its role. It is not safe for concurrent use.
type control struct {
	opt     *Options
	session *redisconn.Session // nil while it is not connected
	server  rdb.Server         // zero until it has been identified on this session
}

func newControl(o *Options) *control { return &control{opt: o} }

// reading is the state of Redis at one moment.
type reading struct {
	election.Server
	redis       rdb.Server
	isPrimary   bool
	primaryPort int  // that it replicates from
	unlinked    bool // it is a replica that has not synchronized
	replicas    []redisconn.Replica
	maxMemory   int64
	rewriting   bool // its append-only file
}

// call runs commands in one round trip, and fails if Redis refuses any.
func (c *control) call(ctx context.Context, commands ...[]string) ([]resp.Value, error) {
	if c.session == nil {
		dialing, cancel := context.WithTimeout(ctx, silenceLimit)
		defer cancel()
		conn, err := c.opt.DialRedis(dialing)
		if err != nil {
			return nil, errors.New("it is not running")
		}
		c.session = redisconn.NewSession(conn, conn)
	}
	replies, err := c.session.Call(ctx, silenceLimit, commands...)
	if err != nil {
		c.close()
		return nil, errors.New("it does not respond")
	}
	for i, reply := range replies {
		refusal, refused := errors.AsType[resp.Error](reply.Err())
		switch {
		case refused && refusal.Code() == "LOADING":
			return nil, errors.New(election.Loading)
		case refused:
			return nil, fmt.Errorf("it refuses %s: %w", commands[i][0], refusal)
		}
	}
	return replies, nil
}

func (c *control) close() {
	c.session.Close()
	c.session = nil
	c.server = rdb.Server{}
}

func (c *control) read(ctx context.Context) (reading, error) {
	epochKey, counterKey := redisconn.ElectionEpochKey(c.opt.Namespace), redisconn.ReplicationCounterKey(c.opt.Namespace)
	replies, err := c.call(ctx, []string{"INFO"}, []string{"DBSIZE"}, []string{"GET", epochKey}, []string{"GET", counterKey})
	if err != nil {
		return reading{}, err
	}
	info := replies[0].Str
	if redisconn.InfoField(info, "aof_last_write_status") == "err" {
		return reading{}, errors.New("it cannot write to its disk")
	}
	if err := c.identify(ctx, info); err != nil {
		return reading{}, err
	}

	r := reading{
		redis:       c.server,
		isPrimary:   redisconn.InfoField(info, "role") == "master",
		primaryPort: int(number(redisconn.InfoField(info, "master_port"))),
		unlinked:    redisconn.InfoField(info, "master_link_status") == "down",
		rewriting:   redisconn.InfoField(info, "aof_rewrite_in_progress") == "1",
		replicas:    redisconn.ListReplicas(info),
		maxMemory:   number(redisconn.InfoField(info, "maxmemory")),
	}
	r.RunID = redisconn.InfoField(info, "run_id")
	r.Offset = number(redisconn.InfoField(info, "master_repl_offset"))
	r.Position = election.Position{HasData: replies[1].Int > 0, ElectionEpoch: number(replies[2].Str), Counter: number(replies[3].Str)}
	return r, nil
}

// identify learns the server's release and snapshot format, once for each session.
func (c *control) identify(ctx context.Context, info string) error {
	if c.server.Known() {
		return nil
	}

	release := rdb.Release{Version: redisconn.InfoField(info, "redis_version")}
	if version := redisconn.InfoField(info, "valkey_version"); version != "" {
		release = rdb.Release{Valkey: true, Version: version}
	}
	if release.Before("7.0") { // It has no FUNCTION command.
		c.server = rdb.Server{Release: release, Format: rdb.Redis6}
		return nil
	}

	// INFO does not name the format, but every dump does, and this one works on an empty replica too.
	replies, err := c.call(ctx, []string{"FUNCTION", "DUMP"})
	if err != nil {
		return err
	}
	c.server = rdb.Server{Release: release, Format: rdb.DumpFormat([]byte(replies[0].Str))}
	return nil
}

// number returns 0 for a key or field that is missing.
func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// detach makes Redis a replica of a port on which nothing listens. It stays read-only, and keeps what it needs for a
// partial synchronization. The settings for replication are applied here, since every run of Redis is detached first.
func (c *control) detach(ctx context.Context, maxMemory int64) error {
	host, port := announce(c.opt.Addresses[c.opt.ID])
	backlog := min(max(maxMemory/backlogShare, minBacklogBytes), maxBacklogBytes)
	buffer := c.opt.ReplicaBuffer(maxMemory)
	set := func(name string, value any) []string { return []string{"CONFIG", "SET", name, fmt.Sprint(value)} }
	// Redis 8 would copy its data over a second connection, and a follower gets only one. Others refuse the setting.
	_, _ = c.call(ctx, set("repl-rdb-channel", "no"))
	_, err := c.call(ctx,
		[]string{"REPLICAOF", "127.0.0.1", "0"},
		[]string{"ACL", "SETUSER", "default", "-sync", "-psync"},
		set("repl-backlog-size", backlog),
		set("repl-backlog-ttl", 0),
		set("client-output-buffer-limit", fmt.Sprintf("replica %d 0 0", buffer)),
		set("repl-diskless-sync", "yes"),
		set("repl-diskless-sync-delay", 0),
		set("rdbcompression", "no"), // compression would take a third of Redis's CPU time, in rewrites of the AOF
		set("replica-announce-ip", host),
		set("replica-announce-port", port),
	)
	return err
}

// follow makes Redis replicate from a port on this machine.
func (c *control) follow(ctx context.Context, port int, cluster string) error {
	_, err := c.call(ctx,
		[]string{"CONFIG", "SET", "masteruser", replicaUser},
		[]string{"CONFIG", "SET", "masterauth", cluster},
		[]string{"REPLICAOF", "127.0.0.1", strconv.Itoa(port)},
	)
	return err
}

// promote makes Redis the primary of an election epoch. It fails if Redis is no longer the run that was elected.
func (c *control) promote(ctx context.Context, epoch int64, runID, cluster string) error {
	r, err := c.read(ctx) // on the connection that the commands below use
	if err != nil {
		return err
	}
	if r.RunID != runID {
		return errors.New("it has restarted")
	}
	_, err = c.call(ctx,
		[]string{"ACL", "SETUSER", replicaUser, "on", "resetpass", ">" + cluster, "+psync", "+replconf", "+ping"},
		[]string{"REPLICAOF", "NO", "ONE"},
		c.writeEpoch(epoch),
	)
	return err
}

func (c *control) writeEpoch(epoch int64) []string {
	return []string{"EVAL", writeEpochLua, "1", redisconn.ElectionEpochKey(c.opt.Namespace), strconv.FormatInt(epoch, 10)}
}

// confirm reports whether a number of followers have received everything that the primary has, within a time. WAIT
// covers only what precedes its own connection's last write, so the epoch is written again.
func (c *control) confirm(ctx context.Context, epoch int64, followers int, limit time.Duration) (bool, error) {
	await := []string{"WAIT", strconv.Itoa(followers), strconv.FormatInt(limit.Milliseconds(), 10)}
	replies, err := c.call(ctx, c.writeEpoch(epoch), await)
	return err == nil && replies[1].Int >= int64(followers), err
}
