package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/doctor"
	"github.com/korvet-io/korvet/internal/app"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/config/secretfile"
	"github.com/korvet-io/korvet/internal/redis/redischeck"
)

// packageDir holds the settings of the .deb and .rpm packages and of the Helm chart.
const packageDir = "/etc/korvet"

type doctorFlags struct {
	redisFlags
	connectionFlags
	json    bool
	timeout time.Duration
}

func newDoctor(e *env) *cobra.Command {
	var f doctorFlags
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check Redis, the store, the catalog, clocks and advertised addresses",
		Long: `Check Redis, the object store, the catalog, clocks and the brokers' advertised addresses, and say how to fix each finding.
Run it as the broker's user and with its settings; no broker has to be running. With -b or a TLS or SASL flag, it also
connects to every broker as that client would. It writes only temporary probes. The exit code is 1 if it finds an error.` + settingsHelp,
		Example: `  korvet doctor
  sudo -u korvet korvet doctor
  korvet doctor -b broker:9092 --command-config client.properties`,
		Args:        noArgs,
		Annotations: settingsAnnotation,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.timeout <= 0 {
				return usageError{errors.New("--timeout must be greater than 0")}
			}
			return f.run(cmd.Context(), e, cmd.Flags().Changed("bootstrap-server") || variable(e.vars, config.BootstrapVariable) != "")
		},
	}
	flags := cmd.Flags()
	f.redisFlags.define(flags)
	f.connectionFlags.define(flags)
	flags.Lookup("config").Usage = "YAML settings `file` (default " + config.DefaultFile + " in the current directory or in " + packageDir + ")"
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", 10*time.Second, "time limit of each check")
	return cmd
}

func (f *doctorFlags) run(ctx context.Context, e *env, hasAddress bool) error {
	defer e.startProgress("running checks").stop()
	c, findings := f.loadSettings(e, packageDir)
	if c != nil {
		findings = append(findings, app.Diagnose(ctx, c, f.timeout, hasAddress)...)
		if !hasAddress {
			f.bootstrap = net.JoinHostPort(strings.Trim(c.Broker.AdvertisedHost, "[]"), strconv.Itoa(cmp.Or(c.Broker.AdvertisedPort, c.Broker.Port)))
		}
	}
	if hasAddress || f.hasSecurity() {
		findings = append(findings, f.checkClient(ctx)...)
	}
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	return f.print(e.out, findings)
}

// loadSettings falls back to the files in dir, as the systemd unit reads them. The Config is nil if they are unusable.
func (f *doctorFlags) loadSettings(e *env, dir string) (*config.Config, []doctor.Finding) {
	packaged := filepath.Join(dir, config.DefaultFile)
	if _, err := os.Stat(config.DefaultFile); err == nil {
		f.file = cmp.Or(f.file, config.DefaultFile)
	} else if _, err := os.Stat(packaged); !errors.Is(err, fs.ErrNotExist) {
		f.file = cmp.Or(f.file, packaged)
	}
	var findings []doctor.Finding
	check := doctor.Check{Area: "settings", Subject: cmp.Or(f.file, "no file")}
	if f.file == packaged {
		if err := e.addVariables(filepath.Join(dir, "environment")); err != nil && !errors.Is(err, fs.ErrNotExist) {
			findings = append(findings, check.Warn("the service's variables are not applied: "+err.Error(), "run 'sudo korvet doctor'"))
		}
	}
	c, err := f.load(e)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return nil, append(findings, check.Fail(err.Error(), "run it as the broker's user: sudo -u korvet korvet doctor"))
	case err != nil:
		return nil, append(findings, check.Fail(err.Error(), "correct the settings; docs/reference/settings.md lists them"))
	}
	return c, append(findings, check.Pass("the settings are valid"))
}

// addVariables sets the variables of a file of NAME=value lines, unless they are set already.
func (e *env) addVariables(path string) error {
	text, err := secretfile.Read(path)
	for _, line := range slices.Backward(strings.Split(string(text), "\n")) { // the last assignment wins
		name, value, ok := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if !ok || strings.ContainsAny(name, "#; ") || variable(e.vars, name) != "" {
			continue
		}
		if n := len(value); n > 1 && value[0] == value[n-1] && (value[0] == '"' || value[0] == '\'') {
			value = value[1 : n-1]
		}
		e.vars = append(e.vars, name+"="+value)
		if !strings.HasPrefix(name, "KORVET_") { // cloud SDKs read the process's environment
			err = errors.Join(err, os.Setenv(name, value))
		}
	}
	return err
}

func (f *doctorFlags) checkClient(ctx context.Context) []doctor.Finding {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	check := doctor.Check{Area: "client", Subject: f.bootstrap}
	client, err := f.connect(ctx, "korvet-doctor")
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
			fmt.Fprintln(&text, strings.TrimSuffix(one.Area+": "+escape.Line(one.Subject), ": "))
		}
		fmt.Fprintf(&text, "  %-8s %s\n", one.Level, strings.ReplaceAll(one.Message, "\n", "\n           "))
		if one.Fix != "" {
			fmt.Fprintf(&text, "           fix: %s\n", one.Fix)
		}
	}
	var err error
	failures := count(levels[redischeck.Error], "error")
	if f.json {
		err = printJSON(out, findings)
	} else {
		_, err = fmt.Fprintf(out, "%s\n%s, %s\n", &text, failures, count(levels[redischeck.Warning], "warning"))
	}
	if err == nil && levels[redischeck.Error] > 0 {
		err = fmt.Errorf("found %s: apply the fixes and run 'korvet doctor' again", failures)
	}
	return err
}
