package launch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"github.com/korvet-io/korvet/internal/app"
	"github.com/korvet-io/korvet/internal/cli/demo"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/serve"
	"github.com/korvet-io/korvet/internal/cli/version"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/cgroup"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// MachineSettingFlag is the hidden flag with which the demo starts the processes of its machines.
const MachineSettingFlag = "machine-setting"

// runCluster runs the demo of a replicated cluster.
func (o *Options) runCluster(ctx context.Context, e *process.Env) error {
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	if _, err := redisproc.System(e.Err).Ensure(ctx); err != nil { // or else each machine would try to install it
		return serve.UnlessStopped(ctx, err)
	}
	machines, err := demo.NewMachines(demo.MachineOptions{
		Count: o.Machines, Dir: o.DataDir, KafkaPort: o.KafkaPort, HTTPPort: o.HTTPPort,
		Command: func(settings []string) *exec.Cmd { return o.machineCommand(e, program, settings) },
	})
	if err != nil {
		return err
	}
	terminal := o.openTerminal(e)
	result, err := demo.RunCluster(ctx, machines, demo.ClusterOptions{
		Rate: o.Rate, Records: o.Records, Layout: o.Layout, Install: o.installer(e), Terminal: terminal, Out: e.Out,
	})
	if terminal != nil {
		terminal.Close()
	}
	fmt.Fprintln(e.Out, result)
	if err != nil {
		return fmt.Errorf("%w\nThe machines' data and logs are in %s", err, machines.Dir)
	}
	return errors.Join(os.RemoveAll(machines.Dir), o.outcome(ctx, result.Acknowledged))
}

func (o *Options) machineCommand(e *process.Env, program string, settings []string) *exec.Cmd {
	cmd := exec.Command(program, "demo", "--"+MachineSettingFlag+"="+duckDBSetting(e))
	for _, setting := range settings {
		cmd.Args = append(cmd.Args, "--"+MachineSettingFlag+"="+setting)
	}
	if o.Verbose {
		cmd.Stderr = e.Err
	}
	return cmd
}

// RunMachine runs a broker with these settings alone, until its input ends. Only the demo holds the other end of
// that pipe, so the broker stops itself and its Redis however the demo ends.
func RunMachine(ctx context.Context, e *process.Env, settings []string) error {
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
