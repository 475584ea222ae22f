package topicscmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/topicstats"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/eitherway"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/progress"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

// statsFlags are the flags of korvet topics stats.
type statsFlags struct {
	settings   settings.Flags
	broker     connection.Flags
	partitions []int32
	records    int64
	noRedis    bool
	json       bool
	timeout    time.Duration
}

const maxSampled = 100_000

func newStats(e *process.Env) *cobra.Command {
	var f statsFlags
	cmd := &cobra.Command{
		Use:   "stats TOPIC",
		Short: "Compare storage codecs on a sample of a topic's records",
		Long: `Sample a topic's records and report the value size, the CPU time and the Redis memory for each storage.compression.type,
and for zstd with a dictionary. Half of the sample trains the dictionary, and the other half is measured. Memory is
measured in a temporary Redis stream unless --no-redis is set: by the broker, or in the Redis that --redis-uri or
--config names.` + settings.Help,
		Example: `  korvet topics stats orders
  korvet topics stats orders --records 5000 --partition 0,1 --redis-uri redis://localhost:6379 --json`,
		Args:        usage.OneTopic,
		Annotations: settings.Annotation,
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.records < 1 || f.records > maxSampled {
				return usage.Errorf("--records must be 1 to %d, not %d", maxSampled, f.records)
			}
			return f.run(cmd.Context(), e, kafkaadmin.Selection{Topic: args[0], Partitions: f.partitions})
		},
	}
	flags := cmd.Flags()
	f.settings.Define(flags)
	f.broker.Define(flags)
	flags.Int32SliceVar(&f.partitions, "partition", nil, "comma-separated partition `numbers` (default all)")
	flags.Int64Var(&f.records, "records", 1000, "number of `records` to sample")
	flags.BoolVar(&f.noRedis, "no-redis", false, "do not measure memory use in Redis")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.Bool("no-interactive", true, "accepted for compatibility; the command never prompts")
	flags.DurationVar(&f.timeout, "timeout", 2*time.Minute, "time limit of the command")
	return cmd
}

func (f *statsFlags) run(ctx context.Context, e *process.Env, s kafkaadmin.Selection) error {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	status := progress.Start(e, "sampling "+s.Topic)
	defer status.Stop()
	client, err := f.broker.Connect(ctx, "korvet-topics", kgo.WithHooks(status), kgo.FetchMaxPartitionBytes(1<<20),
		kgo.FetchMaxWait(time.Second))
	if err != nil {
		return err
	}
	defer client.Close()
	report, sample, err := topicstats.Sample(ctx, client, s, f.records)
	if err != nil {
		return err
	}
	status.Set("comparing codecs")
	if err := report.MeasureCodecs(ctx, sample); err != nil {
		return err
	}
	if !f.noRedis {
		if err = f.measureRedis(ctx, e, client, report); err != nil {
			report.RedisProblem = err.Error()
			err = fmt.Errorf("cannot measure memory in Redis (set --redis-uri, or skip this with --no-redis): %w", err)
		}
	}
	return errors.Join(printStats(e.Out, report, f.json), err)
}

// measureRedis asks the broker that has served the sample, unless the user gives settings or that broker cannot measure.
func (f *statsFlags) measureRedis(ctx context.Context, e *process.Env, broker *kgo.Client, report *topicstats.Report) error {
	if f.settings.Given(e) {
		return f.measureDirectly(ctx, e, report)
	}

	refusal := report.MeasureRedis(ctx, func(ctx context.Context, entries []topicstats.Entry) (topicstats.Memory, error) {
		encoded, _ := json.Marshal(entries) // This type always encodes.
		return eitherway.AskFor[topicstats.Memory](reportwire.MemoryName(report.Topic, encoded))(ctx, broker)
	})
	if !eitherway.Refuses(refusal) {
		return refusal
	}

	if err := f.measureDirectly(ctx, e, report); err != nil {
		return errors.Join(refusal, err)
	}
	return nil
}

func (f *statsFlags) measureDirectly(ctx context.Context, e *process.Env, report *topicstats.Report) error {
	c, err := f.settings.LoadUnchecked(e) // any Redis can measure a sample, also of a topic in Apache Kafka
	if err != nil {
		return err
	}
	client, address, err := direct.MessagesRedis(c)
	if err != nil {
		return err
	}
	defer client.Close()

	return report.MeasureRedis(ctx, topicstats.InRedis(client, address, c.Namespace))
}
