package backupcmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/operations/backup"
	"github.com/korvet-io/korvet/internal/operations/backup/topicrestore"
	"github.com/korvet-io/korvet/internal/setup"
	"github.com/korvet-io/korvet/internal/util/shellword"
)

// placesInstallation matches the settings that say where an installation runs. A restored one has its own.
var placesInstallation = regexp.MustCompile(
	`^korvet\.((storage\.local\.)?redis\.|peer|storage\.remote\.(path|s3\.)|broker\.id$)|(advertised-host|port)$`)

type restoreFlags struct {
	backupFlags
	id, dataDir string
	skipDamaged bool
	topic       topicRestoreFlags
}

func newRestore(e *process.Env) *cobra.Command {
	var f restoreFlags
	cmd := f.subcommand(&cobra.Command{
		Use:   "restore LOCATION",
		Short: "Make a new installation from a backup, or bring one topic back",
		Long: `Restore a backup to a data directory that has no data. The tables go to korvet.storage.remote.path, which must be
empty, or else into the data directory. The original may go on running. If the command fails, repeat it.

Run it as the new broker's user, with its settings, before its first start.

With --topic, restore one topic into the running cluster instead, with its offsets, table, settings, schemas and the
commits of its groups. Run that as a broker's user, with its settings. It loads the backup's Redis data into a temporary
server, with files in TMPDIR.`,
		Example: `  korvet backup restore /mnt/backups --data-dir /srv/korvet
  korvet backup restore s3://backups/korvet --config korvet.yml --id 20270102T030000Z
  korvet backup restore /mnt/backups --topic orders --as orders-restored`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("data-dir") && f.dataDir == "" {
				return usage.Errorf("--data-dir is empty")
			}
			topic, err := f.topic.options(e, cmd.Flags())
			if err != nil {
				return usage.Error(err)
			}
			return f.restore(cmd.Context(), e, topic)
		},
	})

	flags := cmd.Flags()
	flags.StringVar(&f.id, "id", "", backupIDHelp)
	flags.StringVar(&f.dataDir, "data-dir", "", "the new data `directory` (default korvet.redis.data-dir)")
	flags.BoolVar(&f.skipDamaged, "skip-damaged", false, "leave out damaged data files, and lose their records")
	f.topic.define(flags)
	return cmd
}

// restore restores one topic, or if that is nil the whole backup.
func (f *restoreFlags) restore(ctx context.Context, e *process.Env, topic *topicrestore.Options) error {
	if f.dataDir != "" {
		e.Settings = append(e.Settings, "--korvet.redis.data-dir="+f.dataDir)
	}
	c, repo, err := f.open(ctx, e)
	if err != nil {
		return err
	}
	m, err := repo.Find(ctx, f.id)
	if err != nil {
		return err
	}

	copying, stop := f.showProgress(ctx, e)
	defer stop()
	steps := &backup.Restoration{Repository: repo, Manifest: m, SkipDamaged: f.skipDamaged, Progress: copying}
	if topic != nil {
		return f.restoreTopic(ctx, e, c, steps, *topic)
	}
	return f.restoreAll(ctx, e, c, steps)
}

func (f *restoreFlags) restoreAll(ctx context.Context, e *process.Env, c *config.Config, steps *backup.Restoration) error {
	restored, err := direct.Restore(ctx, *c, steps, e.Err)
	if err != nil && ctx.Err() != nil {
		return errInterrupted
	}
	if err != nil {
		return err
	}

	lacking := changedSettings(steps.Manifest.Settings, f.settings.Values)
	for _, setting := range lacking {
		e.Warn("the original ran with " + escape.Line(setting) + ", which these settings lack: consider it before the first start")
	}
	for _, name := range restored.Skipped {
		e.Warn(fmt.Sprintf("%q is damaged and was left out: run 'korvet tables repair' once the broker has started", name))
	}
	if len(restored.Expiring) > 0 {
		e.Warn(retentionWarning(restored.Expiring))
	}

	if f.json {
		return output.JSON(e.Out, restored)
	}
	f.printRestored(e, c, restored, len(lacking) > 0)
	return nil
}

func retentionWarning(topics []string) string {
	const maxNamed = 5
	named := strings.Join(topics[:min(len(topics), maxNamed)], ", ")
	if len(topics) > maxNamed {
		named += fmt.Sprintf(" and %d more", len(topics)-maxNamed)
	}

	return "retention will delete the records of " + named + " that have expired since the backup: to keep them, " +
		"start with --korvet.storage.worker.enabled=false, and raise their retention.ms"
}

// changedSettings returns the original's settings that have another value now. A missing default for retention would
// delete restored records, and a missing login would expose them.
func changedSettings(original map[string]string, present *config.Values) (changed []string) {
	now := map[string]string{}
	for _, v := range present.All() {
		now[v.Name] = v.Text
	}

	for _, name := range slices.Sorted(maps.Keys(original)) {
		onlyMoved := config.TakesPath(name) && now[name] != ""
		if now[name] != original[name] && !onlyMoved && !placesInstallation.MatchString(name) {
			changed = append(changed, name+"="+original[name])
		}
	}
	return changed
}

func (f *restoreFlags) printRestored(e *process.Env, c *config.Config, r *direct.Restored, lacksSettings bool) {
	fmt.Fprintf(e.Out, "Restored the state of %s to %s: %s.\n", output.Time(r.Time.UnixMilli()), r.DataDir,
		backupContent(r.Summary))
	if r.Store != "" {
		fmt.Fprintf(e.Out, "The tables are in %s.\n", r.Store)
	}

	if c.Login.InitialUsersFile != "" {
		settings := cmp.Or(f.settings.FindFile(e), config.DefaultFile)
		fmt.Fprintf(e.Out, "The users have the backup's passwords. If these settings are from a new 'korvet init', "+
			"give the administrator its password once the broker runs:\n  korvet users set-password %s --password-file %s --config %s\n",
			setup.AdminUser, shellword.Quote(filepath.Join(filepath.Dir(settings), setup.PasswordFile)), shellword.Quote(settings))
	}

	switch {
	case c.Redis.Peers.Enabled():
		fmt.Fprintln(e.Out, "Start this member, and the others with empty data directories.")
	case c.Redis.Configured:
		fmt.Fprintln(e.Out, "Your Redis has not been changed. Start it on the append-only file in that directory, and then "+
			"the brokers: see 'korvet docs reference/recovery#backups-of-your-own-redis'.")
	case f.settings.FindFile(e) == "" && (f.dataDir != "" || lacksSettings):
		fmt.Fprintf(e.Out, "To replace the original, start the broker on that directory with the original's settings.\n"+
			"To try it beside the original, start it for this machine only:\n  %s\n", f.rehearsalCommand(e, r.DataDir))
	default:
		fmt.Fprintf(e.Out, "Start the broker with the settings that this command had:\n  %s\n", f.startCommand(e, r.DataDir))
	}
}

// startCommand names the settings file, which a server would not find by itself and which may require logins.
func (f *restoreFlags) startCommand(e *process.Env, dir string) string {
	file := f.settings.FindFile(e)
	if file != "" && file == e.ServiceFile && f.dataDir == "" {
		return "sudo systemctl start korvet"
	}

	command := "korvet server --korvet.redis.child=true --korvet.redis.data-dir=" + shellword.Quote(dir)
	if file != "" {
		command += " --config " + shellword.Quote(file)
	}
	for _, v := range f.settings.Values.All() {
		isFlag := slices.ContainsFunc(e.Settings, func(flag string) bool { return strings.HasPrefix(flag, "--"+v.Name+"=") })
		if isFlag && !strings.Contains(command, "--"+v.Name+"=") {
			command += " --" + v.Name + "=" + shellword.Quote(v.Text)
		}
	}
	return command
}

// rehearsalCommand adds the addresses of the backup guide, unless flags have given others. With the defaults, the broker
// would compete for the original's ports, and offer its records to the whole network without a login.
func (f *restoreFlags) rehearsalCommand(e *process.Env, dir string) string {
	command := f.startCommand(e, dir)
	for _, flag := range []string{
		"--korvet.broker.host=127.0.0.1", "--korvet.broker.port=19092", "--korvet.http.host=127.0.0.1", "--korvet.http.port=18080",
	} {
		name, _, _ := strings.Cut(flag, "=")
		if !strings.Contains(command, name+"=") {
			command += " " + flag
		}
	}
	return command
}
