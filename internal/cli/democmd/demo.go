// Package democmd defines the flags of korvet demo. Package launch runs the demo.
package democmd

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/demo"
	"github.com/korvet-io/korvet/internal/cli/demo/launch"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/record"
)

// New returns korvet demo.
func New(e *process.Env) *cobra.Command {
	var f launch.Options
	var machineSettings []string // given to the process of one machine
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run Redis, a broker and sample traffic, with a live view",
		Long: `Start Redis and a broker on loopback, produce sample shop events to the topic "events", and read them with two consumers.
A live view shows segments being compressed, copied to an Iceberg table and dropped from Redis. Without a terminal, or
with --verbose, it prints one line per second. Ctrl-C stops everything, and the next run resumes with the same data.
Orders also go to the Avro topic "purchases", whose table has nested columns.

The view keeps a SQL query over the events current, and links to it in the console. If DuckDB is missing, the demo
installs it in the background, as 'korvet duckdb install' does.

With --redis-uri there is no table, and records expire after a minute.
With --layout shared, batches go to L0 objects in the data directory and Redis holds only references;
the view shows them being reconciled into the table and collected.

With --machines 3, it starts a replicated cluster as three processes with consecutive ports. It kills and revives one at
a time, every other time the primary, and shows their roles and whether every acknowledged record is read. Each run
begins empty, and deletes its data unless it fails.`,
		Example: `  korvet demo
  korvet demo --rate 500 --kafka-port 0 --http-port 0
  korvet demo --machines 3`,
		Args: usage.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			// Nobody has asked for the default port, so it must not keep the demo from starting.
			if !cmd.Flags().Changed("postgres-port") && (f.HTTPPort == 0 || !demo.IsFree(f.PostgresPort)) {
				f.PostgresPort = 0
			}
			if len(machineSettings) > 0 {
				return launch.RunMachine(cmd.Context(), e, machineSettings)
			}
			if err := complete(&f); err != nil {
				return err
			}
			return f.Run(cmd.Context(), e)
		},
	}
	flags := cmd.Flags()
	flags.Int64Var(&f.Records, "records", 0, "stop after this many records; 0 means no limit")
	flags.Float64Var(&f.Rate, "rate", 50, "records per second; 0 means no limit")
	flags.DurationVar(&f.Timeout, "timeout", 0,
		"stop after this time, with an error if --records was not reached; 0 means no limit")
	flags.IntVar(&f.KafkaPort, "kafka-port", 9092, "port for Kafka clients; 0 picks a free one")
	flags.IntVar(&f.HTTPPort, "http-port", 8080,
		"port of the console, /livez, /readyz and /metrics; 0 picks a free one")
	flags.IntVar(&f.PostgresPort, "postgres-port", 5433,
		"port for psql and PostgreSQL's drivers, on one machine with a table; 0 picks a free one")
	flags.StringVar(&f.RedisURI, "redis-uri", "",
		"use this Redis instead of starting one, and join its cluster as broker "+launch.BrokerID)
	flags.StringVar(&f.DataDir, "data-dir", "",
		"`directory` for Redis's data and the table (default: korvet/demo in the user's data directory)")
	flags.StringVar(&f.Layout, "layout", "record", "storage layout of new records: record, batch or shared")
	flags.BoolVar(&f.Verbose, "verbose", false, "print the broker's log instead of the live view")
	flags.BoolVar(&f.NoDownload, "no-download", false, "do not download DuckDB; without it, the view has no SQL result")
	flags.IntVar(&f.Machines, "machines", 1, "3, 5 or 7 for a replicated cluster whose machines are killed in turn")
	flags.StringArrayVar(&machineSettings, launch.MachineSettingFlag, nil, "run one machine of --machines with this setting")
	_ = flags.MarkHidden(launch.MachineSettingFlag) // it exists
	return cmd
}

// complete checks the flags, and fills in the default directory.
func complete(f *launch.Options) error {
	if f.Records < 0 || f.Rate < 0 {
		return usage.Errorf("--records and --rate must not be negative")
	}
	if record.LayoutNamed(f.Layout).String() != f.Layout {
		return usage.Errorf("--layout must be record, batch or shared, not %q", f.Layout)
	}
	if f.Layout == record.SharedLayout.String() && f.RedisURI != "" {
		return usage.Errorf("--layout shared needs the demo's table, so it cannot be used with --redis-uri")
	}

	if f.DataDir == "" {
		var err error
		f.DataDir, err = demo.DefaultDir()
		if err != nil {
			return fmt.Errorf("%w: name one with --data-dir", err)
		}
	}

	if f.Machines == 1 {
		return nil
	}
	if !slices.Contains([]int{3, 5, 7}, f.Machines) {
		return usage.Errorf("--machines must be 1, 3, 5 or 7, not %d", f.Machines)
	}
	if f.RedisURI != "" {
		return usage.Errorf("the machines run their own Redis servers, so --machines cannot be used with --redis-uri")
	}
	return nil
}
