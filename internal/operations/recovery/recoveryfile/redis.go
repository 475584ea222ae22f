package recoveryfile

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strconv"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

//go:embed scripts/progress.lua
var progressLua string

//go:embed scripts/restore_hash.lua
var restoreHashLua string

const (
	// revisionField changes with every write to one of the hashes.
	revisionField = ":rev"
	// The fields of korvet:meta with the last number that a writer reserved, and with why the backup is failing.
	numberField  = "backup"
	failureField = "backup_failure"

	fieldsAtOnce = 500
)

// Redis is a namespace in the Redis for metadata.
type Redis struct {
	Client    rueidis.Client
	Namespace string
}

func (r Redis) key(hash string) string { return r.Namespace + ":" + hash }

// Revision returns a value that changes with every write to a hash. It is empty if the hash was never written.
func (r Redis) Revision(ctx context.Context, hash string) (string, error) {
	revision, err := r.Client.Do(ctx, r.Client.B().Hget().Key(r.key(hash)).Field(revisionField).Build()).ToString()
	if err != nil && !rueidis.IsRedisNil(err) {
		return "", fmt.Errorf("read %s: %w", r.key(hash), err)
	}
	return revision, nil
}

// ReadHash reads a hash in one command, as brokers do, so that it never sees half of a change.
func (r Redis) ReadHash(ctx context.Context, hash string) (fields []Field, revision string, err error) {
	all, err := r.Client.Do(ctx, r.Client.B().Hgetall().Key(r.key(hash)).Build()).AsStrMap()
	if err != nil {
		return nil, "", fmt.Errorf("read %s: %w", r.key(hash), err)
	}
	for name, value := range all {
		if name != revisionField {
			fields = append(fields, Field{Text(name), Text(value)})
		}
	}
	slices.SortFunc(fields, func(a, b Field) int { return cmp.Compare(a[0], b[0]) })
	return fields, all[revisionField], nil
}

// RestoreHash adds the fields that a hash lacks. It sets the revision last, so an interrupted restore leaves none.
func (r Redis) RestoreHash(ctx context.Context, hash string, fields []Field) error {
	key := r.key(hash)
	script := rueidis.NewLuaScript(restoreHashLua)
	for page := range slices.Chunk(fields, fieldsAtOnce) {
		var args []string
		for _, f := range page {
			args = append(args, string(f[0]), string(f[1]))
		}
		if err := script.Exec(ctx, r.Client, []string{key}, args).Error(); err != nil {
			return fmt.Errorf("restore %s: %w", key, err)
		}
	}
	revision := metadata.NewReviser().Stamp()
	set := r.Client.B().Hset().Key(key).FieldValue().FieldValue(revisionField, revision).Build()
	if err := r.Client.Do(ctx, set).Error(); err != nil {
		return fmt.Errorf("restore %s: %w", key, err)
	}
	return nil
}

// Progress is what the writers have recorded in Redis.
type Progress struct {
	Number  int64  // the last one reserved; the store may not have it
	Failure string // why the backup is failing, or empty
}

// Progress reads what the writers have recorded.
func (r Redis) Progress(ctx context.Context) (Progress, error) {
	key := redisconn.InstallationKey(r.Namespace)
	f, err := r.Client.Do(ctx, r.Client.B().Hmget().Key(key).Field(numberField, failureField).Build()).AsStrSlice()
	if err != nil {
		return Progress{}, fmt.Errorf("read %s: %w", key, err)
	}
	number, _ := strconv.ParseInt(f[0], 10, 64) // 0 before the first backup
	return Progress{number, f[1]}, nil
}

// reserve takes the number next if last is still the last one reserved. It fails to do so on a Redis that was emptied
// or rewound, and after another writer took over. It waits for the replicas and the disk, because a successor that
// lacked the number would seem to have been rewound, and would get the offsets of transactions that it has lost.
func (r Redis) reserve(ctx context.Context, generation string, last, next int64) (reserved bool, err error) {
	expected := ""
	if last > 0 {
		expected = strconv.FormatInt(last, 10)
	}
	err = redisconn.Persistently(ctx, r.Client, redisconn.InstallationKey(r.Namespace), func() (err error) {
		reserved, err = r.setProgress(ctx, generation, numberField, expected, strconv.FormatInt(next, 10))
		return err
	})
	return reserved, err
}

func (r Redis) setFailure(ctx context.Context, generation, failure string) error {
	_, err := r.setProgress(ctx, generation, failureField, "*", failure)
	return err
}

func (r Redis) setProgress(ctx context.Context, args ...string) (bool, error) {
	key := redisconn.InstallationKey(r.Namespace)
	done, err := rueidis.NewLuaScript(progressLua).Exec(ctx, r.Client, []string{key}, args).AsBool()
	if err != nil {
		return false, fmt.Errorf("write %s: %w", key, err)
	}
	return done, nil
}
