// Package launch starts the brokers of korvet demo, and runs package demo against them.
package launch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/app"
	"github.com/korvet-io/korvet/internal/cli/demo"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/serve"
	"github.com/korvet-io/korvet/internal/cli/version"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/cgroup"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// BrokerID is the demo's broker id with --redis-uri. Reusing the id of a broker in that cluster would stop that
// broker.
const BrokerID = "1000"

// Options have the values of the flags of korvet demo, which the caller has checked. DataDir must be set.
type Options struct {
	Records             int64
	Rate                float64
	Timeout             time.Duration
	KafkaPort, HTTPPort int
	PostgresPort        int
	RedisURI, DataDir   string
	Layout              string
	Verbose, NoDownload bool
	Machines            int
}

// Run shows the demo until it has produced Records, Timeout has passed or ctx ends.
func (o *Options) Run(ctx context.Context, e *process.Env) error {
	ctx, cancel := wait.WithOptionalTimeout(ctx, o.Timeout)
	defer cancel()
	if o.Machines != 1 {
		return o.runCluster(ctx, e)
	}
	options, err := o.brokerOptions(e)
	if err != nil {
		return err
	}
	logFile, err := o.openLog(e, &options)
	if err != nil {
		return err
	}
	defer logFile.Close()
	broker, err := app.Start(ctx, options)
	if err != nil {
		return serve.UnlessStopped(ctx, withFlagAdvice(err))
	}
	defer broker.Stop()
	slowStart := time.After(2 * time.Second)
	for {
		select {
		case <-broker.Ready():
			return o.stream(ctx, e, broker, options.Config)
		case err := <-broker.Failed():
			return err
		case <-ctx.Done():
			return o.outcome(ctx, 0)
		case <-slowStart:
			fmt.Fprintf(e.Err, "waiting for Redis at %s\n", broker.RedisAddr())
		}
	}
}

// brokerOptions builds the broker's options from o alone, so that the demo behaves the same everywhere.
func (o *Options) brokerOptions(e *process.Env) (app.Options, error) {
	settings := []string{
		"korvet.broker.host=127.0.0.1", "korvet.broker.port=" + strconv.Itoa(o.KafkaPort),
		"korvet.http.host=127.0.0.1", "korvet.http.port=" + strconv.Itoa(o.HTTPPort),
		"korvet.broker.rebalance-delay=100ms",                            // both members start at once
		"korvet.storage.worker.tick-interval=1s",                         // so that retention is visible
		"korvet.storage.local.compression.dictionary.sample-records=500", // so that the dictionary is trained early
		"korvet.storage.shared.epoch=3s", "korvet.storage.shared.collection-grace=3s",
		"korvet.storage.shared.inline-bytes=0", // so that L0 objects are visible at any rate
		duckDBSetting(e),
	}
	if o.RedisURI != "" {
		settings = append(settings, "korvet.redis.uri="+o.RedisURI, "korvet.broker.id="+BrokerID,
			"korvet.redis.allow-volatile=true") // Its traffic is made up.
	} else {
		dir, err := filepath.Abs(o.DataDir)
		if err != nil {
			return app.Options{}, fmt.Errorf("find data directory: %w", err)
		}
		settings = append(settings, "korvet.redis.child=true", "korvet.redis.data-dir="+dir,
			"korvet.postgres.port="+strconv.Itoa(o.PostgresPort))
	}
	if !o.Verbose {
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
func (o *Options) openLog(e *process.Env, options *app.Options) (io.Closer, error) {
	var out io.Writer = e.Err
	var file io.Closer = io.NopCloser(nil)
	if !o.Verbose && o.RedisURI == "" {
		if err := os.MkdirAll(o.DataDir, 0o700); err != nil {
			return nil, fmt.Errorf("create data directory: %w", err)
		}
		opened, err := os.OpenFile(filepath.Join(o.DataDir, "korvet.log"), os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
		if err != nil {
			return nil, fmt.Errorf("open log: %w", err)
		}
		out, file = opened, opened
	}
	log, err := app.NewLogger(options.Config.Log, out)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	if !o.Verbose && o.RedisURI != "" {
		log = slog.New(slog.DiscardHandler)
	}
	options.Log = log
	return file, nil
}

// stream shows the demo until it ends.
func (o *Options) stream(ctx context.Context, e *process.Env, broker *app.Broker, c *config.Config) error {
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
	redisCLI := os.Args[0] + " redis cli"
	if o.RedisURI != "" {
		redisCLI = "redis-cli -u redis://" + broker.RedisAddr()
	}
	endpoints := demo.Endpoints{Kafka: broker.KafkaAddr(), HTTP: broker.HTTPAddr(), Redis: broker.RedisAddr(),
		RedisCLI: redisCLI, Namespace: c.Namespace, Program: os.Args[0], Postgres: broker.PostgresURL()}
	if broker.HasTier() {
		endpoints.Catalog = "http://" + endpoints.HTTP + "/iceberg"
	}
	terminal := o.openTerminal(e)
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
		Endpoints: endpoints, Rate: o.Rate, Records: o.Records, Layout: o.Layout, L0Bytes: broker.L0Bytes,
		Memory: memory.Used, Tier: tier.Read, Install: o.installer(e),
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
	o.summary(e.Out, acked)
	return o.outcome(ctx, acked)
}

// openTerminal returns nil if the demo is to print plain lines.
func (o *Options) openTerminal(e *process.Env) *demo.Terminal {
	if screen, ok := e.RawOut.(*os.File); ok && !o.Verbose {
		return demo.OpenTerminal(screen, e.Variable("TERM"))
	}
	return nil
}

func (o *Options) summary(out io.Writer, acked int64) {
	fmt.Fprintf(out, "%d records were produced and acknowledged", acked)
	if o.RedisURI == "" {
		fmt.Fprintf(out, "; the data is in %s, and the next run resumes from there", o.DataDir)
	}
	fmt.Fprintln(out)
}

// outcome returns an error if --timeout expired before --records was reached.
func (o *Options) outcome(ctx context.Context, acked int64) error {
	if acked < o.Records && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("--timeout %v expired after %d of %d records", o.Timeout, acked, o.Records)
	}
	return nil
}

// withFlagAdvice replaces the settings in an error's text with the demo's flags.
func withFlagAdvice(err error) error {
	text := strings.NewReplacer("korvet.broker.port", "--kafka-port", "korvet.http.port", "--http-port",
		"korvet.postgres.port", "--postgres-port", "name another directory", "name another with --data-dir").Replace(err.Error())
	return errors.New(text)
}
