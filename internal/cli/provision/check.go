package provision

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/admin/doctor"
	"github.com/korvet-io/korvet/internal/cli/duckdbinstall"
	"github.com/korvet-io/korvet/internal/cli/progress"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redischeck"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/setup"
)

const storeCheckTimeout = 30 * time.Second

// check reads the written settings as a broker will, and tries the store.
func (i *Installation) check(ctx context.Context) error {
	for n, folder := range i.Plan.Folders {
		file := i.Target.Path(path.Join(folder, setup.SettingsFile))
		c, _, err := settings.LoadSources(config.Sources{File: file, Warn: i.Env.Warn})
		if err != nil {
			return err
		}
		if err := c.CheckExposure(); err != nil {
			return err
		}
		if n == 0 {
			i.Settings = c
		}
	}

	if service := i.Target.Service; service != nil {
		if err := i.checkService(service); err != nil {
			return err
		}
	}
	return i.checkStore(ctx)
}

// checkService finds the paths that work for root, but not within the limits of the systemd unit.
func (i *Installation) checkService(service *setup.Service) error {
	c := i.Settings
	for _, file := range []string{c.Broker.TLS.CertFile, c.Broker.TLS.KeyFile} {
		if file == "" {
			continue
		}

		err := asUser(service.UID, service.GID, func() error {
			_, err := os.ReadFile(file)
			return err
		})
		if err != nil || service.Hides(file) {
			return fmt.Errorf("the service cannot read %s: let the user korvet read it, outside /home, /root and /tmp", file)
		}
	}

	dirs := []string{c.Redis.DataDir}
	if dir, local := strings.CutPrefix(c.Storage.Remote.Path, "file://"); local {
		dirs = append(dirs, dir)
	}
	for _, dir := range dirs {
		if !strings.HasPrefix(dir+"/", setup.ServiceStateDir+"/") {
			i.Env.Warn(fmt.Sprintf("the service may write only to %s: give %s to the user korvet, and add it to "+
				"ReadWritePaths with 'systemctl edit korvet'", setup.ServiceStateDir, dir))
		}
	}
	return nil
}

// checkStore leaves out a directory, which only the broker's user on the broker's machine could try.
func (i *Installation) checkStore(ctx context.Context) error {
	remote := &i.Settings.Storage.Remote
	if remote.Path == "" || strings.HasPrefix(remote.Path, "file:") || i.SkipStoreCheck {
		return nil
	}

	defer progress.Start(i.Env, "checking "+remote.Path).Stop()
	limited, cancel := context.WithTimeout(ctx, storeCheckTimeout)
	defer cancel()

	// A machine that is installed from its folder may replace one of a cluster that has data.
	findings := doctor.NewStore(limited, i.Settings, i.From == "")
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	for _, finding := range findings {
		switch finding.Level {
		case redischeck.Error:
			return fmt.Errorf("%s: %s\n%s, or give --skip-store-check", remote.Path, finding.Message, finding.Fix)
		case redischeck.Warning:
			i.Env.Warn(remote.Path + ": " + finding.Message + ": " + finding.Fix)
		}
	}

	if strings.HasPrefix(remote.Path, "s3") && remote.S3.AccessKeyID == "" {
		i.Env.Warn("the bucket was checked with your own AWS credentials, which the broker must find too")
	}
	return nil
}

// prepareMachine installs DuckDB, and warns of what would keep the broker from starting here.
func (i *Installation) prepareMachine(ctx context.Context) {
	if !i.NoDownload {
		quiet := *i.Env
		quiet.Out = io.Discard
		if err := (duckdbinstall.Options{Dir: i.Settings.SQL.DuckDBDir}).Install(ctx, &quiet); err != nil {
			i.Env.Warn(fmt.Sprintf("SQL works after 'korvet duckdb install': %v", err))
		}
	}
	if i.Kind == setup.Cluster { // This may be none of its machines.
		return
	}

	c := i.Settings
	if _, err := redisproc.System(io.Discard).Find(); err != nil {
		i.Env.Warn(err.Error() + ": install Redis 6.2 or later, or Valkey, before you start the broker")
	}
	if redisproc.HasFiles(c.Redis.DataDir) {
		i.Env.Warn(c.Redis.DataDir + " has an installation's data, which the broker will use. Its users stay as they are")
	}
	i.warnIfTaken("broker.port", c.Broker.Host, c.Broker.Port)
	i.warnIfTaken("http.port", c.HTTP.Host, c.HTTP.Port)
	i.warnIfTaken("postgres.port", c.Postgres.Host, c.Postgres.Port)
}

func (i *Installation) warnIfTaken(setting, host string, port int) {
	if port <= 0 {
		return
	}

	listener, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil {
		i.Env.Warn(fmt.Sprintf("free port %d, or change %s in %s: %v",
			port, setting, i.Target.Path(setup.SettingsFile), err))
		return
	}
	_ = listener.Close() // nothing was written
}
