package topicstats

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redis/rueidis"
)

// Bounds of a scratch stream.
const (
	scratchRecords   = 4000
	scratchBytes     = 16 << 20
	scratchBatchSize = 200 // entries per pipeline
	scratchExpire    = 120 // TTL in seconds, in case this process dies
	unlinkTimeout    = 5 * time.Second
)

// Scratch measures the Redis memory of records in a temporary stream, which it removes afterwards, even if ctx ends.
type Scratch struct {
	Client rueidis.Client
	Key    string // must be unique
	Now    func() time.Time
}

// Memory is the result of a Meter.
type Memory struct {
	Bytes float64 `json:"bytes"`           // of an entry, with its share of the stream
	Redis string  `json:"redis,omitempty"` // where it was measured
}

// Meter measures the memory that entries take in a stream.
type Meter func(context.Context, []Entry) (Memory, error)

// InRedis returns the Meter of the Redis at address.
func InRedis(client rueidis.Client, address, namespace string) Meter {
	return func(ctx context.Context, entries []Entry) (Memory, error) {
		key := namespace + ":storage:scratch:" + strings.ToLower(rand.Text())
		bytes, err := Scratch{Client: client, Key: key, Now: time.Now}.Measure(ctx, entries)
		return Memory{Bytes: bytes, Redis: address}, err
	}
}

// Measure returns the bytes that an entry takes, with all its fields and its share of the stream.
func (s Scratch) Measure(ctx context.Context, entries []Entry) (bytes float64, err error) {
	if err := checkEntries(entries); err != nil {
		return 0, err
	}

	defer func() {
		cleanupCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), unlinkTimeout)
		defer cancel()
		if e := s.Client.Do(cleanupCtx, s.Client.B().Unlink().Key(s.Key).Build()).Error(); e != nil && err == nil {
			err = fmt.Errorf("remove scratch stream: %w", e)
		}
	}()
	written := 0
	base := s.Now().UnixMilli() // ids look like a log's: a few records share a ms
	var batch rueidis.Commands
	for _, entry := range entries {
		id := strconv.FormatInt(base+int64(written/10), 10) + "-" + strconv.Itoa(written+1)
		batch = append(batch, s.Client.B().Arbitrary("XADD").Keys(s.Key).Args(id).Args(entry.fields()...).Build())
		written++
		if len(batch) == scratchBatchSize {
			if err := s.write(ctx, batch); err != nil {
				return 0, err
			}
			batch = nil
		}
	}
	if written == 0 {
		return 0, ErrNoValues
	}
	if err := s.write(ctx, batch); err != nil {
		return 0, err
	}
	total, err := s.Client.Do(ctx, s.Client.B().MemoryUsage().Key(s.Key).Samples(0).Build()).ToInt64()
	if err != nil {
		return 0, fmt.Errorf("measure scratch stream: %w", err)
	}
	// Its time to live lets a full Redis evict it.
	if n, err := s.Client.Do(ctx, s.Client.B().Xlen().Key(s.Key).Build()).ToInt64(); err != nil || n != int64(written) {
		return 0, fmt.Errorf("measure scratch stream: %w", cmp.Or(err, errors.New("redis evicted it")))
	}
	return float64(total) / float64(written), nil
}

// write sends entries and renews the stream's TTL.
func (s Scratch) write(ctx context.Context, batch rueidis.Commands) error {
	batch = append(batch, s.Client.B().Expire().Key(s.Key).Seconds(scratchExpire).Build())
	for _, reply := range s.Client.DoMulti(ctx, batch...) {
		if err := reply.Error(); err != nil {
			return fmt.Errorf("write scratch stream: %w", err)
		}
	}
	return nil
}
