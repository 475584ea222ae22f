// Package load is the benchmark's Kafka client: producers, a consumer, or both, as one process that runs beside the
// broker. Every system under test is measured with it.
package load

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/bench/stats"
)

// Spec describes one client process's load on a new topic.
type Spec struct {
	Access
	Role         string        `json:"role"` // produce, encoded, post, commit, consume, share or tail (a consumer beside producers)
	Address      string        `json:"address"`
	Buffered     int           `json:"buffered"` // records that a producer may hold; 0: franz-go's default
	Topic        string        `json:"topic"`
	Partitions   int32         `json:"partitions"`
	Producers    int           `json:"producers"`
	Records      int           `json:"records"` // over all producers
	RecordSize   int           `json:"record_size"`
	Compressible float64       `json:"compressible"`  // fraction of each value that is words
	JSON         bool          `json:"json"`          // values are structured JSON instead
	Keys         int           `json:"keys"`          // different keys; 0: none
	From         int64         `json:"from"`          // offset that a consumer begins at, in each partition
	Codec        string        `json:"codec"`         // none, gzip, snappy, lz4, zstd
	Acks         string        `json:"acks"`          // all (idempotent), 1, 0
	Linger       time.Duration `json:"linger"`        // franz-go's default is 10 ms
	Rate         float64       `json:"rate"`          // records/s over all producers, or of a lone consumer; 0: no limit
	StampEvery   int           `json:"stamp_every"`   // latency sampling interval in records; 0: none
	Unmeasured   int           `json:"unmeasured"`    // stamped records that each producer sends before latencies count
	FromSchedule bool          `json:"from_schedule"` // latency counts from when Rate makes a record due, even if it is sent late
	CommitEvery  time.Duration `json:"commit_every"`  // makes producers transactional
	BatchBytes   int32         `json:"batch_bytes"`   // largest batch; 0: franz-go's default
	Synchronous  bool          `json:"synchronous"`   // a producer waits for each acknowledgement
	Consumers    int           `json:"consumers"`     // members of a share group
}

// Result is what a client process measured.
type Result struct {
	Records           int             `json:"records"`
	ProducedPerSecond float64         `json:"produced_per_second"` // until the last acknowledgement
	ConsumedPerSecond float64         `json:"consumed_per_second"` // until the last record was read
	Acknowledged      stats.Quantiles `json:"acknowledged"`        // ms from produce call to acknowledgement
	EndToEnd          stats.Quantiles `json:"end_to_end"`          // ms from produce call to consumption
	ClientCPU         float64         `json:"client_cpu"`          // seconds that this process used
}

// Run runs the load that spec describes.
func Run(ctx context.Context, spec Spec) (Result, error) {
	var result Result
	var err error
	switch spec.Role {
	case "produce":
		result, err = runProduce(ctx, spec)
	case "encoded":
		result, err = runEncoded(ctx, spec)
	case "post":
		result, err = runPosts(ctx, spec)
	case "commit":
		result, err = runCommits(ctx, spec)
	case "consume":
		result, err = runConsume(ctx, spec)
	case "share":
		result, err = runShare(ctx, spec)
	case "tail":
		result, err = runTail(ctx, spec)
	default:
		err = fmt.Errorf("unknown role %q", spec.Role)
	}
	result.Records = spec.Records
	return result, err
}

func runProduce(ctx context.Context, spec Spec) (Result, error) {
	p := newProducing(spec)
	if err := p.run(ctx); err != nil {
		return Result{}, err
	}
	return p.result(), nil
}

func runConsume(ctx context.Context, spec Spec) (Result, error) {
	began := time.Now()
	c, err := newConsuming(spec)
	if err != nil {
		return Result{}, err
	}
	if err := c.run(ctx, newPacer(spec.Rate)); err != nil {
		return Result{}, err
	}
	return Result{ConsumedPerSecond: float64(spec.Records) / c.ended.Sub(began).Seconds()}, nil
}

// runTail produces and consumes concurrently. The first failure stops both.
func runTail(ctx context.Context, spec Spec) (Result, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	c, err := newConsuming(spec)
	if err != nil {
		return Result{}, err
	}
	p := newProducing(spec)
	consumed := make(chan error, 1)
	go func() {
		err := c.run(ctx, pacer{})
		if err != nil {
			cancel(err)
		}
		consumed <- err
	}()
	if err := p.run(ctx); err != nil {
		cancel(err)
		<-consumed
		return Result{}, context.Cause(ctx)
	}
	if err := <-consumed; err != nil {
		return Result{}, err
	}
	result := p.result()
	result.ConsumedPerSecond = float64(spec.Records) / c.ended.Sub(p.began).Seconds()
	result.EndToEnd = stats.QuantilesOf(c.latencies)
	return result, nil
}

func (s Spec) content(seed uint64) *Content {
	if s.JSON {
		return NewJSON(s.RecordSize, s.Records/max(s.Producers, 1)+1, seed)
	}
	return NewContent(s.RecordSize, s.Compressible, seed)
}

// key returns the key of a producer's i-th record, or nil without keys.
func (s Spec) key(i int) []byte {
	if s.Keys == 0 {
		return nil
	}
	return strconv.AppendInt(nil, int64(i%s.Keys), 10)
}

// newClient connects to the spec's broker.
func (s Spec) newClient(opts ...kgo.Opt) (*kgo.Client, error) {
	return s.NewClient(s.Address, opts...)
}

func (s Spec) producerOptions() ([]kgo.Opt, error) {
	opts := []kgo.Opt{kgo.DefaultProduceTopic(s.Topic), kgo.ProducerLinger(s.Linger)}
	if s.BatchBytes > 0 {
		opts = append(opts, kgo.ProducerBatchMaxBytes(max(s.BatchBytes, int32(2*s.RecordSize))))
	}
	if s.Buffered > 0 {
		opts = append(opts, kgo.MaxBufferedRecords(s.Buffered))
	}
	codecs := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	codec, ok := codecs[s.Codec]
	if !ok {
		return nil, fmt.Errorf("unknown codec %q", s.Codec)
	}
	opts = append(opts, kgo.ProducerBatchCompression(codec))
	switch s.Acks {
	case "all":
	case "1":
		opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	case "0":
		opts = append(opts, kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite())
	default:
		return nil, fmt.Errorf("unknown acks %q", s.Acks)
	}
	return opts, nil
}
