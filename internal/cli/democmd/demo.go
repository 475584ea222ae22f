package democmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/app"
	"github.com/korvet-io/korvet/internal/cli/demo"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/serve"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/cli/version"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/cgroup"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// brokerID is the demo's broker id with --redis-uri. Reusing the id of a broker in that cluster would stop that
// broker.
const brokerID = "1000"

type demoFlags struct {
	records             int64
	rate                float64
	timeout             time.Duration
	kafkaPort, httpPort int
	postgresPort        int
	redisURI, dataDir   string
	layout              string
	verbose, noDownload bool
	machines            int
	machineSettings     []string // given to the process of one machine
}

func New(e *process.Env) *cobra.Command {
	var f demoFlags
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
		Args: usage.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			// Nobody has asked for the default port, so it must not keep the demo from starting.
			if !cmd.Flags().Changed("postgres-port") && (f.httpPort == 0 || !demo.IsFree(f.postgresPort)) {
				f.postgresPort = 0
			}
			return f.run(cmd.Context(), e)
		},
	}
	flags := cmd.Flags()
	flags.Int64Var(&f.records, "records", 0, "stop after this many records; 0 means no limit")
	flags.Float64Var(&f.rate, "rate", 50, "records per second; 0 means no limit")
	flags.DurationVar(&f.timeout, "timeout", 0,
		"stop after this time, with an error if --records was not reached; 0 means no limit")
	flags.IntVar(&f.kafkaPort, "kafka-port", 9092, "port for Kafka clients; 0 picks a free one")
	flags.IntVar(&f.httpPort, "http-port", 8080,
		"port of the console, /livez, /readyz and /metrics; 0 picks a free one")
	flags.IntVar(&f.postgresPort, "postgres-port", 5433,
		"port for psql and PostgreSQL's drivers, on one machine with a table; 0 picks a free one")
	flags.StringVar(&f.redisURI, "redis-uri", "",
		"use this Redis instead of starting one, and join its cluster as broker "+brokerID)
	flags.StringVar(&f.dataDir, "data-dir", "",
		"`directory` for Redis's data and the table (default: korvet/demo in the user's data directory)")
	flags.StringVar(&f.layout, "layout", "record", "storage layout of new records: record, batch or shared")
	flags.BoolVar(&f.verbose, "verbose", false, "print the broker's log instead of the live view")
	flags.BoolVar(&f.noDownload, "no-download", false, "do not download DuckDB; without it, the view has no SQL result")
	flags.IntVar(&f.machines, "machines", 1, "3, 5 or 7 for a replicated cluster whose machines are killed in turn")
	flags.StringArrayVar(&f.machineSettings, machineSettingFlag, nil, "run one machine of --machines with this setting")
	_ = flags.MarkHidden(machineSettingFlag) // it exists
	return cmd
}

func (f *demoFlags) run(ctx context.Context, e *process.Env) error {
	if len(f.machineSettings) > 0 {
		return runMachine(ctx, e, f.machineSettings)
	}
	if f.records < 0 || f.rate < 0 || f.timeout < 0 {
		return usage.Errorf("--records, --rate and --timeout must not be negative")
	}
	if record.LayoutNamed(f.layout).String() != f.layout {
		return usage.Errorf("--layout must be record, batch or shared, not %q", f.layout)
	}
	if f.layout == record.SharedLayout.String() && f.redisURI != "" {
		return usage.Errorf("--layout shared needs the demo's table, so it cannot be used with --redis-uri")
	}
	ctx, cancel := wait.WithOptionalTimeout(ctx, f.timeout)
	defer cancel()
	if f.dataDir == "" {
		var err error
		f.dataDir, err = demo.DefaultDir()
		if err != nil {
			return fmt.Errorf("%w: name one with --data-dir", err)
		}
	}
	if f.machines != 1 {
		return f.runCluster(ctx, e)
	}
	o, err := f.options(e)
	if err != nil {
		return err
	}
	logFile, err := f.openLog(e, &o)
	if err != nil {
		return err
	}
	defer logFile.Close()
	broker, err := app.Start(ctx, o)
	if err != nil {
		return serve.UnlessStopped(ctx, withFlagAdvice(err))
	}
	defer broker.Stop()
	slowStart := time.After(2 * time.Second)
	for {
		select {
		case <-broker.Ready():
			return f.stream(ctx, e, broker, o.Config)
		case err := <-broker.Failed():
			return err
		case <-ctx.Done():
			return f.outcome(ctx, 0)
		case <-slowStart:
			fmt.Fprintf(e.Err, "waiting for Redis at %s\n", broker.RedisAddr())
		}
	}
}

// options builds the broker's options from the flags alone, so that the demo behaves the same everywhere.
func (f *demoFlags) options(e *process.Env) (app.Options, error) {
	settings := []string{
		"korvet.broker.host=127.0.0.1", "korvet.broker.port=" + strconv.Itoa(f.kafkaPort),
		"korvet.http.host=127.0.0.1", "korvet.http.port=" + strconv.Itoa(f.httpPort),
		"korvet.broker.rebalance-delay=100ms",                            // both members start at once
		"korvet.storage.worker.tick-interval=1s",                         // so that retention is visible
		"korvet.storage.local.compression.dictionary.sample-records=500", // so that the dictionary is trained early
		"korvet.storage.shared.epoch=3s", "korvet.storage.shared.collection-grace=3s",
		"korvet.storage.shared.inline-bytes=0", // so that L0 objects are visible at any rate
		duckDBSetting(e),
	}
	if f.redisURI != "" {
		settings = append(settings, "korvet.redis.uri="+f.redisURI, "korvet.broker.id="+brokerID)
	} else {
		dir, err := filepath.Abs(f.dataDir)
		if err != nil {
			return app.Options{}, fmt.Errorf("find data directory: %w", err)
		}
		settings = append(settings, "korvet.redis.child=true", "korvet.redis.data-dir="+dir,
			"korvet.postgres.port="+strconv.Itoa(f.postgresPort))
	}
	if !f.verbose {
		settings = append(settings, "korvet.log.level=warn")
	}
	c, values, err := config.Load(config.Sources{NoFile: true, Flags: settings, MemoryLimit: cgroup.MemoryLimit()})
	if err != nil {
		return app.Options{}, err
	}
	return app.Options{Config: c, Kafka: c.Kafka(values), Values: values.All(), Version: version.String(), Out: e.Err}, nil
}

// openLog sends the broker's log to standard error with --verbose, and otherwise to a file, because the view uses the
// screen.
func (f *demoFlags) openLog(e *process.Env, o *app.Options) (io.Closer, error) {
	var out io.Writer = e.Err
	var file io.Closer = io.NopCloser(nil)
	if !f.verbose && f.redisURI == "" {
		if err := os.MkdirAll(f.dataDir, 0o700); err != nil {
			return nil, fmt.Errorf("create data directory: %w", err)
		}
		opened, err := os.OpenFile(filepath.Join(f.dataDir, "korvet.log"), os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
		if err != nil {
			return nil, fmt.Errorf("open log: %w", err)
		}
		out, file = opened, opened
	}
	log, err := app.NewLogger(o.Config.Log, out)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	if !f.verbose && f.redisURI != "" {
		log = slog.New(slog.DiscardHandler)
	}
	o.Log = log
	return file, nil
}

// stream shows the demo until it ends.
func (f *demoFlags) stream(ctx context.Context, e *process.Env, broker *app.Broker, c *config.Config) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case err := <-broker.Failed():
			cancel(err)
		case <-ctx.Done():
		}
	}()
	memory, err := direct.NewRedisMemory(broker.Redis(), c.Storage)
	if err != nil {
		return err
	}
	defer memory.Close()
	_, redisPort, err := net.SplitHostPort(broker.RedisAddr())
	if err != nil {
		redisPort = broker.RedisAddr() // a socket's path
	}
	endpoints := demo.Endpoints{Kafka: broker.KafkaAddr(), HTTP: broker.HTTPAddr(), Redis: broker.RedisAddr(),
		RedisPort: redisPort, Namespace: c.Namespace, Program: os.Args[0], Postgres: broker.PostgresURL()}
	if broker.HasTier() {
		endpoints.Catalog = "http://" + endpoints.HTTP + "/iceberg"
	}
	terminal := f.openTerminal(e)
	if terminal == nil {
		fmt.Fprintf(e.Out, "kafka %s, http %s, redis %s, topic %s\n", endpoints.Kafka, endpoints.HTTP,
			endpoints.Redis, demo.Topic)
		fmt.Fprintf(e.Out, "console at http://%s/\n", endpoints.HTTP)
		if endpoints.Catalog != "" {
			fmt.Fprintf(e.Out, "tables at %s (Iceberg REST catalog), in DuckDB: %s %s\n", endpoints.Catalog,
				endpoints.SQL(), demo.EventsQuery)
			fmt.Fprintf(e.Out, "the Avro topic %s as a table: %s %s\n", demo.PurchasesTopic,
				endpoints.SQL(), demo.PurchasesQuery)
			fmt.Fprintln(e.Out, "with PostgreSQL's tools: psql", endpoints.Postgres)
			fmt.Fprintln(e.Out, "a live query at", demo.QueryLink(endpoints.HTTP))
		}
	}
	tier := demo.NewTierReader(memory.Store(), memory.Client(), c.Namespace, demo.Topic, demo.Partitions)
	acked, err := demo.Run(ctx, demo.Options{
		Endpoints: endpoints, Rate: f.rate, Records: f.records, Layout: f.layout, L0Bytes: broker.L0Bytes,
		Memory: memory.Used, Tier: tier.Read, Install: f.installer(e),
		Terminal: terminal, Out: e.Out,
		Random: rand.New(rand.NewPCG(uint64(time.Now().UnixNano()), 0)), Now: time.Now,
	})
	if terminal != nil {
		terminal.Close()
	}
	if cause := context.Cause(ctx); cause != nil && !errors.Is(cause, context.Canceled) &&
		!errors.Is(cause, context.DeadlineExceeded) {
		return cause
	}
	if err != nil {
		return err
	}
	f.summary(e.Out, acked)
	return f.outcome(ctx, acked)
}

// openTerminal returns nil if the demo is to print plain lines.
func (f *demoFlags) openTerminal(e *process.Env) *demo.Terminal {
	if screen, ok := e.RawOut.(*os.File); ok && !f.verbose {
		return demo.OpenTerminal(screen, e.Variable("TERM"))
	}
	return nil
}

func (f *demoFlags) summary(out io.Writer, acked int64) {
	fmt.Fprintf(out, "%d records were produced and acknowledged", acked)
	if f.redisURI == "" {
		fmt.Fprintf(out, "; the data is in %s, and the next run resumes from there", f.dataDir)
	}
	fmt.Fprintln(out)
}

// outcome returns an error if --timeout expired before --records was reached.
func (f *demoFlags) outcome(ctx context.Context, acked int64) error {
	if acked < f.records && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("--timeout %v expired after %d of %d records", f.timeout, acked, f.records)
	}
	return nil
}

// withFlagAdvice replaces the settings in an error's text with the demo's flags.
func withFlagAdvice(err error) error {
	text := strings.NewReplacer("korvet.broker.port", "--kafka-port", "korvet.http.port", "--http-port",
		"korvet.postgres.port", "--postgres-port", "name another directory", "name another with --data-dir").Replace(err.Error())
	return errors.New(text)
}
