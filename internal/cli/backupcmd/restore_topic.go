package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/tempdir"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/operations/backup"
	"github.com/korvet-io/korvet/internal/operations/backup/topicrestore"
)

// setsTopicDefaults matches the server settings from which a topic can inherit its retention or its layout.
var setsTopicDefaults = regexp.MustCompile(`^korvet\.(topics\[|storage\.(local\.)?layout|schema-registry\.validate)`)

// topicRestoreFlags are the flags of korvet backup restore --topic.
type topicRestoreFlags struct {
	topics, configs, subjects []string
	name                      string
}

// restoredTopic is the JSON output of korvet backup restore --topic.
type restoredTopic struct {
	Backup string    `json:"backup"`
	Time   time.Time `json:"time"`
	*topicrestore.Result
}

func (f *topicRestoreFlags) define(flags *pflag.FlagSet) {
	flags.StringArrayVar(&f.topics, "topic", nil, "restore only this `topic`, into the running cluster")
	flags.StringVar(&f.name, "as", "", "with --topic, the topic's new `name`")
	flags.StringArrayVar(&f.configs, "topic-config", nil, "with --topic, a topic setting as `name=value`; repeatable")
	flags.StringArrayVar(&f.subjects, "subject", nil, "with --topic, a further `subject` that its records use; repeatable")
}

// options checks the flags. It returns nil for the restore of a whole backup.
func (f *topicRestoreFlags) options(e *process.Env, flags *pflag.FlagSet) (*topicrestore.Options, error) {
	switch {
	case len(f.topics) > 1:
		return nil, errors.New("give --topic once, and repeat the command for each topic")
	case len(f.topics) == 0 && (flags.Changed("as") || len(f.configs)+len(f.subjects) > 0):
		return nil, errors.New("--as, --topic-config and --subject need --topic")
	case len(f.topics) == 0:
		return nil, nil
	case flags.Changed("skip-damaged"):
		return nil, errors.New("--skip-damaged works only for a whole backup")
	case flags.Changed("as") && f.name == "":
		return nil, errors.New("--as is empty")
	}

	o := &topicrestore.Options{Topic: f.topics[0], Name: cmp.Or(f.name, f.topics[0]), Subjects: f.subjects, Warn: e.Warn}
	for _, name := range []string{o.Topic, o.Name} {
		if err := topicconfig.CheckName(name); err != nil {
			return nil, err
		}
		if topicconfig.Internal(name) {
			return nil, fmt.Errorf("%s is an internal topic, which only brokers write", name)
		}
	}

	configs, err := cmdline.ParseTopicSettings("--topic-config", f.configs, e.Warn)
	o.Configs = map[string]string{}
	for name, value := range configs {
		o.Configs[name] = *value
	}
	return o, err
}

func (f *restoreFlags) restoreTopic(
	ctx context.Context, e *process.Env, c *config.Config, steps *backup.Restoration, o topicrestore.Options,
) error {
	if err := f.settings.CheckRedis(e, c, nil); err != nil {
		return err
	}

	m := steps.Manifest
	for _, setting := range changedSettings(m.Settings, f.settings.Values) {
		if setsTopicDefaults.MatchString(setting) {
			e.Warn("the original ran with " + escape.Line(setting) + ", which these settings lack: " +
				"if the topic needs that default, give it with --topic-config")
		}
	}

	dir, err := tempdir.New(e)
	if err != nil {
		return err
	}
	restored, err := direct.RestoreTopic(ctx, c, steps, o, dir.Path, e.Err)
	if err := dir.Remove(); err != nil {
		e.Warn(err.Error())
	}
	if err != nil && ctx.Err() != nil {
		return errors.New("the command was interrupted, and has restored no topic")
	}
	if err != nil {
		return err
	}

	if f.json {
		return output.JSON(e.Out, restoredTopic{Backup: m.ID, Time: m.Time, Result: restored})
	}
	printRestoredTopic(e, m.Time, restored)
	return nil
}

func printRestoredTopic(e *process.Env, backedUp time.Time, r *topicrestore.Result) {
	var offsets int64
	for _, l := range r.Logs {
		offsets += l.End - l.Start
	}
	fmt.Fprintf(e.Out, "Restored topic %s as of %s: %s in %s.\n", r.Topic, output.Time(backedUp.UnixMilli()),
		kafkaadmin.Count(int(offsets), "offset"), kafkaadmin.Count(len(r.Logs), "partition"))

	if r.Table != "" {
		fmt.Fprintf(e.Out, "Table: %s\n", r.Table)
	}
	if len(r.Subjects) > 0 {
		fmt.Fprintf(e.Out, "Subjects: %s\n", escape.Line(strings.Join(r.Subjects, ", ")))
	}
	if len(r.Groups) > 0 {
		fmt.Fprintf(e.Out, "Groups: %s\n", escape.Line(strings.Join(r.Groups, ", ")))
	}
}
