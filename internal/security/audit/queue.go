package audit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// maxQueued bounds the entries that wait for a broker.
const maxQueued = 1000

// ErrQueueFull means that no broker has taken the entries of many commands.
var ErrQueueFull = fmt.Errorf("%d entries already wait for a broker", maxQueued)

// addLua stores an entry under its id, so it may be repeated. Redis lets a script that has begun to write go on although
// it is full, which is why the script begins with a deletion.
const addLua = `
redis.call('HDEL', KEYS[1], ARGV[1])
if redis.call('HLEN', KEYS[1]) >= tonumber(ARGV[3]) then return 0 end
redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
return 1`

// Queue carries the entries of commands through Redis to a broker's log. Each is logged at least once, unless Redis
// loses it first.
type Queue struct {
	Redis     rueidis.Client
	Namespace string
}

// Add stores an entry, which must have an ID and a Time. It returns once the entry is as safe as a change of users.
func (q Queue) Add(ctx context.Context, e Entry) error {
	key := metadata.AuditKey(q.Namespace)
	args := []string{e.ID, e.String(), strconv.Itoa(maxQueued)}
	var added bool
	err := redisconn.Persistently(ctx, q.Redis, key, func() (err error) {
		added, err = redisconn.NewScript(addLua).Exec(ctx, q.Redis, []string{key}, args).AsBool()
		return err
	})

	switch {
	case err != nil:
		return fmt.Errorf("queue audit entry: %w", err)
	case !added:
		return ErrQueueFull
	}
	return nil
}

// Drain writes the waiting entries to a log, the oldest first. It removes them only afterwards, so a crash or a
// concurrent Drain can repeat an entry, but cannot lose one.
func (q Queue) Drain(ctx context.Context, l *Log) error {
	key := metadata.AuditKey(q.Namespace)
	waiting, err := q.Redis.Do(ctx, q.Redis.B().Hgetall().Key(key).Build()).AsStrMap()
	if err != nil {
		return fmt.Errorf("read %s: %w", key, err)
	}
	if len(waiting) == 0 {
		return nil
	}

	for _, e := range decodeQueued(waiting) {
		l.Record(e)
	}
	if len(waiting) >= maxQueued {
		l.Record(Entry{Kind: Gap, Reason: "the queue of the commands' entries was full"})
	}
	l.sync()

	var failure error
	for ids := range slices.Chunk(slices.Collect(maps.Keys(waiting)), maxQueued) {
		failure = errors.Join(failure, q.Redis.Do(ctx, q.Redis.B().Hdel().Key(key).Field(ids...).Build()).Error())
	}
	if failure != nil {
		return fmt.Errorf("remove logged entries from %s: %w", key, failure)
	}
	return nil
}

func decodeQueued(waiting map[string]string) (entries []Entry) {
	for id, text := range waiting {
		var e Entry
		if err := json.Unmarshal([]byte(text), &e); err != nil || e.Kind != Command {
			e = Entry{Kind: Gap, ID: id, Reason: "a command's entry is unreadable"}
		}
		entries = append(entries, e)
	}

	slices.SortFunc(entries, func(a, b Entry) int { return a.Time.Compare(b.Time) })
	return entries
}
