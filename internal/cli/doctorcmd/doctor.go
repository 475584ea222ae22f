// Package doctorcmd implements korvet doctor: it chooses where the checks run, and prints their findings.
package doctorcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/doctor"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/progress"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/redis/redischeck"
)

type doctorFlags struct {
	settings   settings.Flags
	broker     connection.Flags
	json       bool
	production bool
	timeout    time.Duration
}

// New returns korvet doctor.
func New(e *process.Env) *cobra.Command {
	var f doctorFlags
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check Redis, the store, the catalog, clocks and advertised addresses",
		Long: `Check Redis, the object store, the catalog, clocks and the brokers' advertised addresses, and say how to fix each finding.
It writes only temporary probes. The exit code is 1 if it finds an error.

The broker that -b, a variable or a profile names runs the checks, and the command connects to every broker as that
client would. With a broker's settings instead, such as --config, the command runs the checks itself, and no broker has
to be running. Run it as the broker's user then.` + settings.Help,
		Example: `  korvet doctor
  korvet doctor --production
  sudo -u korvet korvet doctor --config /etc/korvet/korvet.yml
  korvet doctor -b broker:9092 --command-config client.properties`,
		Args:        usage.NoArgs,
		Annotations: settings.Annotation,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.run(cmd.Context(), e)
		},
	}
	flags := cmd.Flags()
	f.settings.Define(flags)
	f.broker.Define(flags)
	flags.BoolVar(&f.production, "production", false, "also go through the checklist for production")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", 10*time.Second, "time limit of each check")
	return cmd
}

func (f *doctorFlags) run(ctx context.Context, e *process.Env) error {
	defer progress.Start(e, "running checks").Stop()

	findings := f.checkInstallation(ctx, e)
	if f.production {
		findings = doctor.RequireChecklist(findings)
	}
	if f.broker.Named || f.broker.HasSecurity() {
		findings = append(findings, f.checkClient(ctx)...)
	}
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	return f.print(e.Out, findings)
}

// options returns what the flags say about the checks, whichever process runs them.
func (f *doctorFlags) options() doctor.Options {
	return doctor.Options{Timeout: f.timeout, Production: f.production}
}

// loadSettings returns a nil Config if the settings are unusable. A client does not need to read those of the service.
func (f *doctorFlags) loadSettings(e *process.Env, asClient bool) (_ *config.Config, findings []doctor.Finding) {
	file := f.settings.FindFile(e)
	check := doctor.Check{Area: "settings", Subject: cmp.Or(file, "no file")}
	if err := e.AddServiceVariables(file); err != nil {
		findings = append(findings,
			check.Warn(err.Error(), "run it as the user korvet, and let the group korvet read that file"))
	}
	const asBroker = "run it as the broker's user: sudo -u korvet korvet doctor"
	c, err := f.settings.LoadFile(e, file)
	switch {
	case errors.Is(err, fs.ErrPermission) && asClient && f.settings.File == "":
		return nil, []doctor.Finding{check.Warn("only the client's connection is checked: "+err.Error(), asBroker)}
	case errors.Is(err, fs.ErrPermission):
		return nil, append(findings, check.Fail(err.Error(), asBroker))
	case err != nil:
		return nil, append(findings,
			check.Fail(err.Error(), "correct the settings; 'korvet docs reference/settings' lists them"))
	}

	if !asClient {
		c = f.settings.OrDemo(e, c)
	}
	return c, append(findings, check.Pass("the settings are valid"))
}

// checkSameCluster warns if the checks of Redis and the store are about another cluster than the named one.
func (f *doctorFlags) checkSameCluster(e *process.Env, c *config.Config) []doctor.Finding {
	if !c.Redis.Configured && c.Redis.URI == "" && f.broker.Named { // a client's checks assume no Redis
		return nil
	}
	if err := f.settings.CheckRedis(e, c, &f.broker); err != nil {
		return []doctor.Finding{doctor.Check{Area: "settings"}.Warn(err.Error(), "run it with that cluster's settings")}
	}
	return nil
}

func (f *doctorFlags) checkClient(ctx context.Context) []doctor.Finding {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	check := doctor.Check{Area: "client", Subject: f.broker.Bootstrap}
	client, err := f.broker.Connect(ctx, "korvet-doctor")
	if err != nil {
		return []doctor.Finding{check.Fail(err.Error(), doctor.ClientFix)}
	}
	defer client.Close()
	return check.Client(ctx, client)
}

func (f *doctorFlags) print(out io.Writer, findings []doctor.Finding) error {
	levels := map[redischeck.Level]int{}
	var text strings.Builder
	for i := range findings {
		one := &findings[i]
		one.Subject, one.Message = redact.Text(one.Subject), redact.Text(one.Message)
		levels[one.Level]++
		if i == 0 || one.Check != findings[i-1].Check {
			fmt.Fprintln(&text, strings.TrimSuffix(one.Heading()+": "+escape.Line(one.Subject), ": "))
		}
		fmt.Fprintf(&text, "  %-8s %s\n", one.Level, strings.ReplaceAll(one.Message, "\n", "\n           "))
		if one.Fix != "" {
			fmt.Fprintf(&text, "           fix: %s\n", one.Fix)
		}
	}
	var err error
	failures := output.Count(levels[redischeck.Error], "error")
	if f.json {
		err = output.JSON(out, findings)
	} else {
		_, err = fmt.Fprintf(out, "%s\n%s, %s\n", &text, failures, output.Count(levels[redischeck.Warning], "warning"))
	}
	if err == nil && levels[redischeck.Error] > 0 {
		err = fmt.Errorf("found %s: apply the fixes and run 'korvet doctor' again", failures)
	}
	return err
}
