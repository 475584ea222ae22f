// Package layoutadvice recommends the batch layout for topics whose large batches of small records keep Redis busy in
// the record layout. Brokers watch their traffic and leave the advice in Redis, where doctor and the console read it.
// It is only a hint: if Redis refuses or loses it, the next busy interval writes it again.
package layoutadvice

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record"
)

// lifetime is how long advice is shown after the traffic that caused it, so that a nightly peak is not missed.
const lifetime = 24 * time.Hour

// Advice describes the traffic of one broker for a topic that would do better in the batch layout.
type Advice struct {
	Topic            string    `json:"topic"`
	TopicID          uuid.UUID `json:"topic_id"`
	TimeMs           int64     `json:"time_ms"`
	RecordsPerSecond int64     `json:"records_per_second"`
	RecordsPerBatch  int64     `json:"records_per_batch"`
	RecordBytes      int64     `json:"record_bytes"`      // as sent
	RedisCPUPercent  int64     `json:"redis_cpu_percent"` // of the main thread of the topic's busiest primary
}

// Reason says what was observed.
func (a Advice) Reason() string {
	return fmt.Sprintf("at %s, a broker took %d records a second of about %d bytes as sent, in batches of %d, while "+
		"Redis was %d%% busy; the record layout costs Redis a command for each record, and the batch layout one for "+
		"each batch",
		time.UnixMilli(a.TimeMs).UTC().Format("2006-01-02 15:04 MST"),
		a.RecordsPerSecond, a.RecordBytes, a.RecordsPerBatch, a.RedisCPUPercent)
}

// Fix says what to do, and at what price.
func (a Advice) Fix() string {
	return "run 'korvet topics alter " + a.Topic + " --config storage.layout=batch'. Kafka clients and tables get " +
		"the same records. Programs that read the Redis stream itself lose the fields key, value and headers: each " +
		"new entry is a whole Kafka batch, which they must decode. To keep the layout and dismiss this advice, set " +
		"storage.layout=record"
}

func (a Advice) expired(now time.Time) bool { return now.Sub(time.UnixMilli(a.TimeMs)) > lifetime }

// canSwitch reports whether a topic has the record layout without needing it or having asked for it.
func canSwitch(t *metadata.Topic) bool {
	if t.Configs["storage.layout"] != "" {
		return false
	}

	compactedInRedis := t.Config.Compact && !t.Config.RemoteStorage
	return t.Config.Layout == record.RecordLayout && !compactedInRedis && !topicconfig.Internal(t.Name)
}

// Store keeps advice in the Redis for metadata.
type Store struct {
	Redis     rueidis.Client
	Namespace string
}

func (s Store) key() string { return s.Namespace + ":broker:advice" }

// all returns the stored advice by topic. An entry that cannot be decoded counts as expired.
func (s Store) all(ctx context.Context) (map[string]Advice, error) {
	entries, err := s.Redis.Do(ctx, s.Redis.B().Hgetall().Key(s.key()).Build()).AsStrMap()
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", s.key(), err)
	}
	all := map[string]Advice{}
	for topic, entry := range entries {
		var a Advice
		if json.Unmarshal([]byte(entry), &a) != nil {
			a = Advice{}
		}
		all[topic] = a
	}
	return all, nil
}

// Current returns the advice that still applies to some topics, the busiest first.
func (s Store) Current(ctx context.Context, topics []*metadata.Topic, now time.Time) ([]Advice, error) {
	all, err := s.all(ctx)
	if err != nil {
		return nil, err
	}
	var current []Advice
	for _, t := range topics {
		if a := all[t.Name]; a.TopicID == t.ID && !a.expired(now) && canSwitch(t) {
			current = append(current, a)
		}
	}
	slices.SortFunc(current, func(a, b Advice) int { return cmp.Compare(b.RecordsPerSecond, a.RecordsPerSecond) })
	return current, nil
}

// Put stores advice, and removes what has expired.
func (s Store) Put(ctx context.Context, list []Advice, now time.Time) error {
	all, err := s.all(ctx)
	if err != nil {
		return err
	}
	var commands rueidis.Commands
	for topic, a := range all {
		if a.expired(now) {
			commands = append(commands, s.Redis.B().Hdel().Key(s.key()).Field(topic).Build())
		}
	}
	for _, a := range list {
		entry, err := json.Marshal(a)
		if err != nil {
			return fmt.Errorf("encode advice: %w", err)
		}
		commands = append(commands, s.Redis.B().Hset().Key(s.key()).FieldValue().FieldValue(a.Topic, string(entry)).Build())
	}
	for _, result := range s.Redis.DoMulti(ctx, commands...) {
		if err := result.Error(); err != nil {
			return fmt.Errorf("write %s: %w", s.key(), err)
		}
	}
	return nil
}
