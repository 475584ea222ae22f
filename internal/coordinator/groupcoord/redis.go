package groupcoord

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// Fields of a group's two hashes other than offsets and members.
const (
	fieldOwner       = ":owner"
	fieldToken       = ":token"
	fieldIncarnation = ":life"
	fieldGeneration  = ":gen"
	fieldWriters     = ":writers"
	fieldGroup       = ":group"
	fieldRejoin      = ":rejoin"
	memberPrefix     = "m:"
)

// RedisStore implements Store with two hashes per group, for offsets and for members, and a set of group names. The
// offsets hash is authoritative: a group exists only if it has one, and it is claimed first and deleted first.
//
// A full Redis (maxmemory) refuses new groups, commits and members. Groups can still be claimed and loaded, and
// offsets, members and groups can still be removed.
type RedisStore struct {
	// Log receives problems that do not fail a call, such as unreadable fields. It must not change once the store is in
	// use.
	Log *slog.Logger

	client    rueidis.Client
	namespace string
	owner     string
	timeout   time.Duration
	scripts   scripts
	unlisted  unlistedNames
}

var _ Store = (*RedisStore)(nil)

// NewRedisStore returns a store whose keys begin with namespace and a colon. owner is recorded in each claimed group,
// and timeout bounds each Redis call. The caller closes client, which must retry only read commands.
func NewRedisStore(client rueidis.Client, namespace, owner string, timeout time.Duration) *RedisStore {
	return &RedisStore{
		Log: slog.Default(), client: client, namespace: namespace, owner: owner, timeout: timeout,
		scripts: newScripts(),
	}
}

func (s *RedisStore) namesKey() string { return s.namespace + ":broker:groups" }

// CommitsKey returns the key of a group's committed and pending offsets.
func CommitsKey(namespace, group string) string { return namespace + ":broker:commit:" + group }

func (s *RedisStore) commitsKey(group string) string { return CommitsKey(s.namespace, group) }
func (s *RedisStore) groupKey(group string) string   { return s.namespace + ":broker:group:" + group }

// Names lists the groups that may exist, sorted. The name of a group whose deletion was interrupted remains until the
// group is claimed and deleted again.
func (s *RedisStore) Names(ctx context.Context) ([]string, error) {
	names := map[string]struct{}{} // SSCAN may return duplicates
	for cursor := uint64(0); ; {
		r, err := s.do(ctx, s.client.B().Sscan().Key(s.namesKey()).Cursor(cursor).Count(1000).Build())
		if err != nil {
			return nil, fmt.Errorf("list groups: %w", err)
		}
		page, err := r.AsScanEntry()
		if err != nil {
			return nil, fmt.Errorf("list groups: %w", err)
		}
		for _, name := range page.Elements {
			names[name] = struct{}{}
		}
		cursor = page.Cursor
		if cursor == 0 {
			return slices.Sorted(maps.Keys(names)), nil
		}
	}
}

// Exists reports whether a group has offsets or a group record. A group that was only claimed does not exist.
func (s *RedisStore) Exists(ctx context.Context, name string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	commits, b := s.commitsKey(name), s.client.B
	replies := s.client.DoMulti(ctx,
		b().Hmget().Key(commits).Field(fieldOwner, fieldToken, fieldIncarnation, fieldGeneration, fieldWriters).Build(),
		b().Hlen().Key(commits).Build(),
		b().Hmget().Key(s.groupKey(name)).Field(fieldIncarnation, fieldGroup).Build())
	header, err := replies[0].ToArray()
	if err != nil {
		return false, fmt.Errorf("check whether group %q exists: %w", name, refused(err))
	}
	fields, err := replies[1].AsInt64()
	if err != nil {
		return false, fmt.Errorf("check whether group %q exists: %w", name, refused(err))
	}
	members, err := replies[2].ToArray()
	if err != nil {
		return false, fmt.Errorf("check whether group %q exists: %w", name, refused(err))
	}
	for _, field := range header {
		if !field.IsNil() {
			fields--
		}
	}
	incarnation := replyString(header, 2)
	hasMemberState := incarnation != "" && replyString(members, 0) == incarnation && !members[1].IsNil()
	if fields > 0 || hasMemberState {
		return true, nil
	}
	return false, s.verify(ctx, name)
}

// run executes a script on one key. The reply begins with a status.
func (s *RedisStore) run(
	ctx context.Context, script *redisconn.Script, key string, args ...string,
) ([]rueidis.RedisMessage, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	return script.Exec(ctx, s.client, []string{key}, args).ToArray()
}

// runDurably is run for a change that must survive a failover.
func (s *RedisStore) runDurably(
	ctx context.Context, script *redisconn.Script, key string, args ...string,
) (reply []rueidis.RedisMessage, err error) {
	err = redisconn.Durably(ctx, s.client, key, func() (err error) {
		reply, err = s.run(ctx, script, key, args...)
		return err
	})
	return reply, err
}

// do executes a command.
func (s *RedisStore) do(ctx context.Context, command rueidis.Completed) (rueidis.RedisResult, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	r := s.client.Do(ctx, command)
	if err := r.Error(); err != nil {
		return r, refused(err)
	}
	return r, nil
}

// refused wraps a Redis error reply in ErrRefused. Use it only up to a call's first write, where an error reply means
// that nothing changed: these scripts fail before they write or not at all.
func refused(err error) error {
	if _, isReply := rueidis.IsRedisErr(err); !isReply {
		return err
	}
	if why := metadata.Refusal(err); why != nil {
		return fmt.Errorf("%w: %w: %w", ErrRefused, why, err)
	}
	return fmt.Errorf("%w: %w", ErrRefused, err)
}

// replyString returns the i-th element of a reply, or "" if it is missing.
func replyString(reply []rueidis.RedisMessage, i int) string {
	if i >= len(reply) {
		return ""
	}
	v, _ := reply[i].ToString() // the scripts return strings at these positions
	return v
}
