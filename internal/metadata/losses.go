package metadata

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// Kinds of losses.
const (
	// LostRecords is a range of a partition in which acknowledged records are gone.
	LostRecords = "records"
	// RedisRewound is a Redis server that lacked writes which its predecessor had confirmed.
	RedisRewound = "rewind"
	// LossyElection is an election in a replicated cluster whose winner may have lacked acknowledged writes.
	LossyElection = "election"
	// Crash is a restart of Redis that may have cost writes, and that a broker did not outlive.
	Crash = "crash"
)

// Loss is a loss of acknowledged data. It stays in korvet:storage:losses until an operator acknowledges it.
type Loss struct {
	ID     string `json:"id"`
	Kind   string `json:"kind"`
	TimeMs int64  `json:"time_ms"` // when a broker noticed it
	// SinceMs is a time before which nothing was lost, or 0 if none is known.
	SinceMs int64 `json:"since_ms,omitempty"`

	// These describe LostRecords.
	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"` // exclusive
	Records   int64  `json:"records"`
	Reused    bool   `json:"offsets_reused,omitempty"`

	// These describe RedisRewound, and Brokers also Crash.
	Redis string `json:"redis,omitempty"`
	// Brokers did not outlive it, so nobody has restored or counted what their partitions lost.
	Brokers []int32 `json:"brokers,omitempty"`

	// This describes LossyElection.
	ElectionEpoch int64 `json:"epoch,omitempty"`
}

// RecordLoss stores a loss, and replaces one with the same id. After ErrNotDurable it is stored too, but a failover
// may remove it.
func (s *Store) RecordLoss(ctx context.Context, loss Loss) error {
	entry, err := json.Marshal(loss)
	if err != nil {
		return fmt.Errorf("encode loss: %w", err)
	}
	key, written := s.conn.keys.losses(), false
	write := func() error {
		written = true
		_, err := s.conn.run(ctx, s.conn.scripts.lossAdd, key, loss.ID, string(entry))
		return err
	}
	err = redisconn.Durably(ctx, s.conn.redis, key, write)
	if !written { // a loss matters most while replicas are missing
		err = errors.Join(err, write())
	}
	if err != nil {
		return fmt.Errorf("record loss: %w", err)
	}
	return nil
}

// RecordLossyElection stores the possible loss of an election epoch, unless that of this or a later one was ever
// stored. sinceMs is for Loss.SinceMs, and is added to a stored loss that lacks it.
func (s *Store) RecordLossyElection(ctx context.Context, epoch, sinceMs int64) error {
	number := strconv.FormatInt(epoch, 10)
	loss := Loss{
		ID: "election:" + number, Kind: LossyElection, TimeMs: time.Now().UnixMilli(), SinceMs: sinceMs, ElectionEpoch: epoch,
	}
	entry, err := json.Marshal(loss)
	if err != nil {
		return fmt.Errorf("encode loss: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, s.conn.timeout)
	defer cancel()
	keys := []string{s.conn.keys.losses(), s.conn.keys.lossEpoch()} // a replicated cluster has no slots
	err = redisconn.Durably(ctx, s.conn.redis, keys[0], func() error {
		return s.conn.scripts.lossElection.Exec(ctx, s.conn.redis, keys, []string{loss.ID, string(entry), number}).Error()
	})
	if err != nil {
		return fmt.Errorf("record loss: %w", err)
	}
	return nil
}

// ReadLosses lists the losses that no operator has acknowledged, oldest first.
func ReadLosses(ctx context.Context, client rueidis.Client, namespace string) ([]Loss, error) {
	key := keyspace(namespace).losses()
	entries, err := client.Do(ctx, client.B().Hgetall().Key(key).Build()).AsStrMap()
	if err != nil {
		return nil, fmt.Errorf("read %s: %w: %w", key, ErrUnavailable, err)
	}
	losses := make([]Loss, 0, len(entries))
	for id, entry := range entries {
		var loss Loss
		if err := json.Unmarshal([]byte(entry), &loss); err != nil {
			return nil, fmt.Errorf("decode field %q of %s: %w", id, key, err)
		}
		loss.ID = id
		losses = append(losses, loss)
	}
	slices.SortFunc(losses, func(a, b Loss) int { return cmp.Or(cmp.Compare(a.TimeMs, b.TimeMs), cmp.Compare(a.ID, b.ID)) })
	return losses, nil
}

// AcknowledgeLosses removes the losses that an operator has seen. Those recorded since stay.
func AcknowledgeLosses(ctx context.Context, client rueidis.Client, namespace string, losses []Loss) error {
	const idsPerCommand = 1000
	key := keyspace(namespace).losses()
	for chunk := range slices.Chunk(losses, idsPerCommand) {
		var ids []string
		for _, loss := range chunk {
			ids = append(ids, loss.ID)
		}
		if err := client.Do(ctx, client.B().Hdel().Key(key).Field(ids...).Build()).Error(); err != nil {
			return fmt.Errorf("remove from %s: %w: %w", key, ErrUnavailable, err)
		}
	}
	return nil
}
