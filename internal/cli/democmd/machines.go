package democmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"syscall"

	"github.com/korvet-io/korvet/internal/app"
	"github.com/korvet-io/korvet/internal/cli/demo"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/serve"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/cli/version"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/cgroup"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// machineSettingFlag is the hidden flag with which the demo starts the processes of its machines.
const machineSettingFlag = "machine-setting"

// runCluster runs the demo of a replicated cluster.
func (f *demoFlags) runCluster(ctx context.Context, e *process.Env) error {
	if !slices.Contains([]int{3, 5, 7}, f.machines) {
		return usage.Errorf("--machines must be 1, 3, 5 or 7, not %d", f.machines)
	}
	if f.redisURI != "" {
		return usage.Errorf("the machines run their own Redis servers, so --machines cannot be used with --redis-uri")
	}
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	if _, err := redisproc.System(e.Err).Ensure(ctx); err != nil { // or else each machine would try to install it
		return serve.UnlessStopped(ctx, err)
	}
	machines, err := demo.NewMachines(demo.MachineOptions{
		Count: f.machines, Dir: f.dataDir, KafkaPort: f.kafkaPort, HTTPPort: f.httpPort,
		Command: func(settings []string) *exec.Cmd { return f.machineCommand(e, program, settings) },
	})
	if err != nil {
		return err
	}
	terminal := f.openTerminal(e)
	result, err := demo.RunCluster(ctx, machines, demo.ClusterOptions{
		Rate: f.rate, Records: f.records, Layout: f.layout, Install: f.installer(e), Terminal: terminal, Out: e.Out,
	})
	if terminal != nil {
		terminal.Close()
	}
	fmt.Fprintln(e.Out, result)
	if err != nil {
		return fmt.Errorf("%w\nThe machines' data and logs are in %s", err, machines.Dir)
	}
	return errors.Join(os.RemoveAll(machines.Dir), f.outcome(ctx, result.Acknowledged))
}

func (f *demoFlags) machineCommand(e *process.Env, program string, settings []string) *exec.Cmd {
	cmd := exec.Command(program, "demo", "--"+machineSettingFlag+"="+duckDBSetting(e))
	for _, setting := range settings {
		cmd.Args = append(cmd.Args, "--"+machineSettingFlag+"="+setting)
	}
	if f.verbose {
		cmd.Stderr = e.Err
	}
	return cmd
}

// runMachine runs a broker with these settings alone, until its input ends. Only the demo holds the other end of
// that pipe, so the broker stops itself and its Redis however the demo ends.
func runMachine(ctx context.Context, e *process.Env, settings []string) error {
	signal.Ignore(syscall.SIGPIPE) // the reader of the log may end with the demo
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		_, _ = io.Copy(io.Discard, e.In) // an error also ends it
		stop()
	}()
	c, values, err := config.Load(config.Sources{NoFile: true, Flags: settings, MemoryLimit: cgroup.MemoryLimit()})
	if err != nil {
		return err
	}
	log, err := app.NewLogger(c.Log, e.Err)
	if err != nil {
		return err
	}
	return serve.Run(ctx, app.Options{
		Config: c, Kafka: c.Kafka(values), Values: values.All(), Version: version.String(), Log: log, Out: e.Err,
	})
}
