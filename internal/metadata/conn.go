package metadata

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// conn is the access to Redis that all parts of a Store share. It applies the timeout to each call and wraps failures
// in ErrUnavailable.
type conn struct {
	redis   rueidis.Client
	keys    keyspace
	scripts scripts
	timeout time.Duration
	log     *slog.Logger
	random  io.Reader

	awaitCatchUp func(ctx context.Context, topic string) error        // see Options
	isViewName   func(ctx context.Context, name string) (bool, error) // see Options

	healthy    atomic.Bool // the last heartbeat succeeded
	superseded atomic.Bool // a newer broker has registered under this broker's id
}

func newConn(client rueidis.Client, opt Options) *conn {
	return &conn{
		redis: client, keys: keyspace(opt.Namespace), scripts: newScripts(),
		timeout: opt.Timeout, log: opt.Log, random: opt.Random, awaitCatchUp: opt.AwaitCatchUp,
		isViewName: opt.IsViewName,
	}
}

// ready lets an operation fail fast if this broker is superseded, or if Redis did not respond to the last heartbeat.
func (c *conn) ready() error {
	if c.superseded.Load() {
		return ErrSuperseded
	}
	if !c.healthy.Load() {
		return fmt.Errorf("%w: no response to the last heartbeat", ErrUnavailable)
	}
	return nil
}

// do executes a command. A nil reply is not an error.
func (c *conn) do(ctx context.Context, command rueidis.Completed) (rueidis.RedisResult, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	r := c.redis.Do(ctx, command)
	if err := r.Error(); err != nil && !rueidis.IsRedisNil(err) {
		return r, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return r, nil
}

// run executes a script on one key. If Redis rejects a write, the error also wraps ErrFull or ErrNotSaved. Those
// promise that nothing changed, so the script must change nothing before a write that can be rejected.
func (c *conn) run(
	ctx context.Context, script *rueidis.Lua, key string, args ...string,
) ([]rueidis.RedisMessage, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	reply, err := script.Exec(ctx, c.redis, []string{key}, args).ToArray()
	if refusal := Refusal(err); refusal != nil {
		return nil, fmt.Errorf("%w: %w: %w", ErrUnavailable, refusal, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return reply, nil
}

// write is like run, but also waits for the replicas and the disk, as redisconn.Persistently does.
func (c *conn) write(
	ctx context.Context, script *rueidis.Lua, key string, args ...string,
) (reply []rueidis.RedisMessage, err error) {
	err = redisconn.Persistently(ctx, c.redis, key, func() (err error) {
		reply, err = c.run(ctx, script, key, args...)
		return err
	})
	if errors.Is(err, redisconn.ErrNotDurable) {
		c.log.Warn("a metadata change failed", "key", key, "error", err)
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return reply, err
}

// readField reads one field of a hash.
func (c *conn) readField(ctx context.Context, key, field string) (value string, found bool, err error) {
	r, err := c.do(ctx, c.redis.B().Hget().Key(key).Field(field).Build())
	if err != nil {
		return "", false, err
	}
	value, err = r.ToString()
	if rueidis.IsRedisNil(err) {
		return "", false, nil
	}
	if err != nil {
		return "", false, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return value, true, nil
}

// readHash reads a hash that has a revision. It fails if the hash is empty because Redis lost its data.
func (c *conn) readHash(ctx context.Context, key string) (map[string]string, error) {
	r, err := c.do(ctx, c.redis.B().Hgetall().Key(key).Build())
	if err != nil {
		return nil, err
	}
	entries, err := r.AsStrMap()
	if err != nil {
		return nil, err
	}
	return entries, c.confirmEmpty(ctx, key, entries[revisionField])
}

// confirmEmpty calls the function of the same name with the timeout.
func (c *conn) confirmEmpty(ctx context.Context, key, revision string) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	return confirmEmpty(ctx, c.redis, key, revision)
}

// newRevision returns the revision for a change of the topics or the tables. It is random, so that it does not repeat
// after a failover.
func (c *conn) newRevision() (string, error) {
	r, err := uuid.NewRandomFromReader(c.random)
	if err != nil {
		return "", fmt.Errorf("generate revision: %w", err)
	}
	return r.String(), nil
}

// revisionChange holds a hash's revision before and after a write by this process. The zero value stands for an entry
// that was only read.
type revisionChange struct{ before, after string }

// appliedTo returns the revision of a cache once it has taken in the write. If the cache has missed another write, or
// the entry was only read and may already be outdated, the result is empty, which makes the next refresh reload.
func (r revisionChange) appliedTo(cached string) string {
	hasReloaded := r.after == cached
	if r.before != cached && !hasReloaded {
		return ""
	}
	return r.after
}

// isCurrent reports whether a cache with a number of entries matches the revision stored in Redis.
func isCurrent(cached, stored string, entries int) bool {
	return cached == stored && (stored != "" || entries == 0)
}

// text returns element i of a script's reply, or "" if it is missing or not a string.
func text(reply []rueidis.RedisMessage, i int) string {
	if i >= len(reply) {
		return ""
	}
	v, _ := reply[i].ToString()
	return v
}

// integer returns element i of a script's reply, or 0 if it is missing or not a number.
func integer(reply []rueidis.RedisMessage, i int) int64 {
	if i >= len(reply) {
		return 0
	}
	v, _ := reply[i].AsInt64()
	return v
}
