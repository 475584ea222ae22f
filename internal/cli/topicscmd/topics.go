// Package topicscmd implements korvet topics, with the flags of kafka-topics.
package topicscmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/units"
)

// topicsFlags are the flags of korvet topics, named as kafka-topics has them.
type topicsFlags struct {
	broker                                connection.Flags
	create, list, describe, alter, delete bool
	topics                                []string
	table                                 string
	partitions                            int32
	replicas                              int16
	configs, deleteConfigs                []string
	appendConfigs                         []string
	appended                              map[string]*string // appendConfigs by name
	ifExists, ifNotExists                 bool
	all, long, json, dryRun               bool
	timeout                               time.Duration
}

// New returns korvet topics.
func New(e *process.Env) *cobra.Command {
	var f topicsFlags
	cmd := &cobra.Command{
		Use:     "topics",
		Aliases: []string{"topic"},
		Short:   "List, create, describe, alter and delete topics",
		Long:    "Manage topics. The flag form of kafka-topics also works: korvet topics --create --topic orders.",
		Example: `  korvet topics create orders --partitions 3 --config retention.ms=1d
  korvet topics describe orders --all`,
		Args: usage.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			configs, err := f.validate(cmd.Flags().Changed("partitions"), e.Warn)
			if err != nil {
				return usage.Error(err)
			}
			if (f.delete || f.alter) && !f.dryRun {
				f.broker.Announce(e)
			}
			return f.broker.WithClient(cmd.Context(), "korvet-topics", f.timeout,
				func(ctx context.Context, client *kgo.Client) error {
					return f.run(ctx, client, configs, printer{out: e.Out, err: e.Err, json: f.json})
				})
		},
	}
	flags := cmd.Flags()
	f.broker.Define(flags)
	flags.BoolVar(&f.create, "create", false, "same as 'topics create'")
	flags.BoolVar(&f.list, "list", false, "same as 'topics list'")
	flags.BoolVar(&f.describe, "describe", false, "same as 'topics describe'")
	flags.BoolVar(&f.alter, "alter", false, "same as 'topics alter'")
	flags.BoolVar(&f.delete, "delete", false, "same as 'topics delete'")
	flags.StringSliceVar(&f.topics, "topic", nil, "comma-separated topic `names`; repeatable")
	flags.Int32VarP(&f.partitions, "partitions", "p", 0,
		"total `number` of partitions; a new topic defaults to the broker's num.partitions")
	flags.Int16VarP(&f.replicas, "replication-factor", "r", -1,
		"accepted for compatibility; replication is configured in Redis")
	flags.StringArrayVarP(&f.configs, "config", "c", nil, "topic setting as `name=value`; repeatable")
	flags.StringVar(&f.table, "table", "",
		"give the topic a table of this `kind`: auto (typed columns from JSON or schemas; also json or schema), debezium, "+
			"debezium-flat, or raw (no typed columns)")
	flags.StringArrayVar(&f.appendConfigs, "append-config", nil,
		"add entries to a setting that is a list, as `name=value`; repeatable")
	flags.StringArrayVar(&f.deleteConfigs, "delete-config", nil,
		"`name` of a setting to reset to its default; repeatable")
	flags.BoolVar(&f.ifExists, "if-exists", false, "do not fail if a topic does not exist")
	flags.BoolVar(&f.ifNotExists, "if-not-exists", false, "do not fail if a topic already exists")
	flags.BoolVarP(&f.all, "all", "a", false, "describe every effective setting and its source")
	flags.BoolVarP(&f.long, "long", "l", false, "also list each topic's partition count and its size in Redis")
	flags.BoolVar(&f.dryRun, "dry-run", false, "change nothing, and show what it would do to a table and its history")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", 15*time.Second, "time limit of the command")
	f.addActions(cmd)
	cmd.AddCommand(newTrim(e), newStats(e))
	return cmd
}

// validate checks the flags and returns the settings to change.
func (f *topicsFlags) validate(partitionsSet bool, warn func(string)) (map[string]*string, error) {
	f.topics = usage.TrimEach(f.topics)
	actions := 0
	for _, wanted := range []bool{f.create, f.list, f.describe, f.alter, f.delete} {
		if wanted {
			actions++
		}
	}
	switch {
	case actions != 1:
		return nil, errors.New("topics needs exactly one action: list, create, describe, alter, delete, trim or stats")
	case (f.create || f.alter || f.delete) && len(f.topics) == 0:
		return nil, errors.New("the topic's name is missing: give it after the subcommand or with --topic")
	case f.all && !f.describe:
		return nil, errors.New("--all applies only to describe")
	case f.dryRun && !f.alter && !f.delete:
		return nil, errors.New("--dry-run applies only to alter and delete")
	case f.long && !f.list:
		return nil, errors.New("--long applies only to list")
	case f.list && len(f.topics) > 0:
		return nil, errors.New("list takes no topics; use 'korvet topics describe TOPIC'")
	case partitionsSet && !f.create && !f.alter, len(f.configs) > 0 && !f.create && !f.alter:
		return nil, errors.New("--partitions and --config apply only to create and alter")
	case f.table != "" && !f.create && !f.alter:
		return nil, errors.New("--table applies only to create and alter")
	case len(f.deleteConfigs) > 0 && !f.alter:
		return nil, errors.New("--delete-config applies only to alter")
	case len(f.appendConfigs) > 0 && !f.alter:
		return nil, errors.New("--append-config applies only to alter")
	case partitionsSet && f.partitions < 1:
		return nil, fmt.Errorf("--partitions must be at least 1, not %d", f.partitions)
	case f.alter && !partitionsSet && f.table == "" && len(f.configs)+len(f.appendConfigs)+len(f.deleteConfigs) == 0:
		return nil, errors.New("alter needs --partitions, --table, --config, --append-config or --delete-config")
	}
	configs, err := cmdline.ParseTopicConfigs(f.configs, warn)
	if err != nil {
		return nil, err
	}
	f.appended, err = parseAppended(f.appendConfigs)
	if err != nil {
		return nil, err
	}
	return f.withTable(configs)
}

// parseAppended joins the entries for each setting, because a request may name a setting only once.
func parseAppended(flags []string) (map[string]*string, error) {
	lists := map[string]*string{}
	for _, flag := range flags {
		name, entries, _ := strings.Cut(flag, "=")
		name = units.Trim(name)
		if name == "" || entries == "" {
			return nil, fmt.Errorf("--append-config %s: write it as name=value", flag)
		}

		if earlier := lists[name]; earlier != nil {
			entries = *earlier + "," + entries
		}
		lists[name] = &entries
	}
	return lists, nil
}

func (f *topicsFlags) run(ctx context.Context, client *kgo.Client, configs map[string]*string, p printer) error {
	admin := kadm.NewClient(client)
	switch {
	case f.create:
		created, err := topics.Create(ctx, admin, f.topics, topics.CreateOptions{Partitions: f.partitions,
			ReplicationFactor: f.replicas, Configs: configs, IfNotExists: f.ifNotExists})
		f.warnOfMissingTables(ctx, admin, created, p.err)
		warnOfCollidingTables(ctx, admin, created, configs, p.err)
		return p.done(created, err)
	case f.alter:
		return f.runAlter(ctx, client, configs, p)
	case f.delete:
		return f.runDelete(ctx, client, p)
	case f.list:
		list, err := topics.List(ctx, admin)
		if err != nil {
			return err
		}
		if f.long {
			if err := topics.AddSizes(ctx, admin, list); err != nil {
				output.Warning(p.err, "some sizes are missing: "+err.Error())
			}
		}
		return p.list(list, f.long)
	}
	described, err := topics.Describe(ctx, admin, f.topics, f.ifExists)
	if described == nil {
		return err
	}
	list := make([]describedTopic, len(described))
	for i, d := range described {
		list[i].Description = d
		if f.all {
			var failure error
			list[i].Settings, failure = topics.Settings(ctx, admin, d.Topic)
			err = errors.Join(err, failure)
		}
	}
	return errors.Join(err, p.describe(list))
}

// changes combines --config, --append-config and --delete-config.
func (f *topicsFlags) changes(configs map[string]*string) []kadm.AlterConfig {
	var changes []kadm.AlterConfig
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: configs[name]})
	}
	for _, name := range slices.Sorted(maps.Keys(f.appended)) {
		changes = append(changes, kadm.AlterConfig{Op: kadm.AppendConfig, Name: name, Value: f.appended[name]})
	}
	for _, name := range units.SplitEach(f.deleteConfigs, units.SplitList) {
		changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
	}
	return changes
}
