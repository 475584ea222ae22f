package topicstats

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
)

// Report compares the codecs on a sample of a topic's records.
type Report struct {
	Topic           string         `json:"topic"`
	Partitions      int            `json:"partitions"`
	Offsets         int64          `json:"offsets"` // sum of the offset ranges; a compacted topic has fewer records
	Sampled         int            `json:"sampled"`
	Nulls           int            `json:"nulls"` // sampled records with a null value
	ValueBytes      float64        `json:"value_bytes"`
	Codec           string         `json:"codec"` // the topic's current codec; empty without DESCRIBE_CONFIGS
	Dictionary      bool           `json:"dictionary"`
	Rows            []Row          `json:"rows"`
	DictionaryBytes int            `json:"dictionary_bytes,omitempty"`
	Redis           string         `json:"redis,omitempty"` // where memory was measured
	RedisProblem    string         `json:"redis_problem,omitempty"`
	Recommended     Recommendation `json:"recommended"`

	methods  []Method // one for each row
	measured []Record
}

func (s *Report) count(records []Record) {
	bytes := 0
	for _, r := range records {
		s.Sampled++
		bytes += len(r.Value)
		if r.Value == nil {
			s.Nulls++
		}
	}
	s.ValueBytes = float64(bytes) / float64(max(1, s.Sampled-s.Nulls))
}

// Sample reads about the given number of records, spread over the selected partitions. It returns them with a report
// that has no rows yet. The client must not be consuming anything else.
func Sample(ctx context.Context, client *kgo.Client, s kafkaadmin.Selection, records int64) (*Report, []Record, error) {
	admin := kadm.NewClient(client)
	partitions, err := sampledPartitions(ctx, admin, s)
	if err != nil {
		return nil, nil, err
	}
	allocateSamples(partitions, records)
	report := &Report{Topic: s.Topic, Partitions: len(partitions), Codec: "none"}
	for _, p := range partitions {
		report.Offsets += p.end - p.start
	}
	configs, err := admin.DescribeTopicConfigs(ctx, s.Topic)
	if kafkaadmin.IsDenied(err) {
		report.Codec = ""
	} else if err != nil {
		return nil, nil, fmt.Errorf("describe settings: %w", err)
	}
	resource, _ := configs.On(s.Topic, nil)
	for _, c := range resource.Configs {
		switch c.Key {
		case "storage.compression.type":
			report.Codec = c.MaybeValue()
		case "storage.compression.dictionary.enabled":
			report.Dictionary = c.MaybeValue() == "true"
		}
	}
	reader := sampler{client: client, topic: s.Topic}
	if err := reader.read(ctx, partitions); err != nil {
		return nil, nil, err
	}
	report.count(reader.taken)
	return report, reader.taken, nil
}

// MeasureCodecs adds a row for each codec and a recommendation.
func (s *Report) MeasureCodecs(ctx context.Context, sample []Record) error {
	if s.Sampled == s.Nulls {
		return fmt.Errorf("measure topic %s: %s of %s were read: %w", s.Topic, kafkaadmin.Count(s.Sampled, "record"),
			kafkaadmin.Count(int(s.Offsets), "offset"), ErrNoValues)
	}
	training, measured := Split(sample)
	methods, err := Methods(training)
	if err != nil {
		return err
	}
	for _, m := range methods {
		if err := ctx.Err(); err != nil {
			return err
		}
		row, err := Measure(m, measured, time.Now)
		if err != nil {
			return fmt.Errorf("measure topic %s: %w", s.Topic, err)
		}
		row.Present = row.Codec == s.Codec && row.Dictionary == s.Dictionary
		s.Rows = append(s.Rows, row)
		if m.Dictionary != nil {
			s.DictionaryBytes = len(m.Dictionary.Blob())
		}
	}
	s.methods, s.measured = methods, measured
	s.Recommended = Recommend(s.Rows)
	return nil
}

// MeasureRedis adds the Redis memory per record to the rows of MeasureCodecs and updates the recommendation. On an
// error it changes no row, because the rows must stay comparable.
func (s *Report) MeasureRedis(ctx context.Context, measure Meter) error {
	rows := slices.Clone(s.Rows)
	for i, m := range s.methods {
		memory, err := measure(ctx, Entries(m, s.measured))
		s.Redis = memory.Redis
		if err != nil {
			return errors.Join(ctx.Err(), err)
		}
		rows[i].RedisBytes = memory.Bytes
	}

	s.Rows = rows
	s.Recommended = Recommend(rows)
	return nil
}
