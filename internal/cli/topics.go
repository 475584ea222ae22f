package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/admin/topics"
)

// topicsFlags are the flags of korvet topics, named as kafka-topics has them.
type topicsFlags struct {
	connectionFlags
	create, list, describe, alter, delete bool
	topics                                []string
	partitions                            int32
	replicas                              int16
	configs, deleteConfigs                []string
	ifExists, ifNotExists                 bool
	json                                  bool
	timeout                               time.Duration
}

func newTopics(e *env) *cobra.Command {
	var f topicsFlags
	cmd := &cobra.Command{
		Use:   "topics --create|--list|--describe|--alter|--delete",
		Short: "Create, list, describe, alter and delete topics",
		Example: `  korvet topics --create --topic orders --partitions 3 --config retention.ms=86400000
  korvet topics --describe --topic orders
  korvet topics --alter --topic orders --partitions 6 --config max.message.bytes=2000000 --delete-config retention.ms`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			configs, err := f.validate(cmd.Flags().Changed("partitions"))
			if err != nil {
				return usageError{err}
			}
			return f.run(cmd.Context(), configs, topicsPrinter{out: e.out, json: f.json})
		},
	}
	flags := cmd.Flags()
	f.connectionFlags.define(flags)
	flags.BoolVar(&f.create, "create", false, "create topics")
	flags.BoolVar(&f.list, "list", false, "list the names of all topics")
	flags.BoolVar(&f.describe, "describe", false, "describe topics: all without --topic")
	flags.BoolVar(&f.alter, "alter", false, "change the number of partitions or settings")
	flags.BoolVar(&f.delete, "delete", false, "delete topics")
	flags.StringSliceVar(&f.topics, "topic", nil, "`names` of topics, by commas or repeated")
	flags.Int32Var(&f.partitions, "partitions", 0, "`number` of partitions; without it the broker's default")
	flags.Int16Var(&f.replicas, "replication-factor", -1, "accepted for scripts; the broker's Redis decides on replicas")
	flags.StringArrayVar(&f.configs, "config", nil, "a setting, `name=value`; repeated for several")
	flags.StringArrayVar(&f.deleteConfigs, "delete-config", nil, "a setting's `name` to set back to the default; repeated for several")
	flags.BoolVar(&f.ifExists, "if-exists", false, "with --alter, --delete and --describe: a topic that does not exist is no error")
	flags.BoolVar(&f.ifNotExists, "if-not-exists", false, "with --create: a topic that exists is no error")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", 15*time.Second, "how long all may take")
	cmd.AddCommand(newTopicsTrim(e), newTopicsStats(e))
	return cmd
}

// validate checks the flags and returns the settings to change.
func (f *topicsFlags) validate(partitionsSet bool) (map[string]*string, error) {
	f.topics = trimEach(f.topics)
	actions := 0
	for _, wanted := range []bool{f.create, f.list, f.describe, f.alter, f.delete} {
		if wanted {
			actions++
		}
	}
	switch {
	case actions != 1:
		return nil, errors.New("topics needs one of --create, --list, --describe, --alter and --delete")
	case (f.create || f.alter || f.delete) && len(f.topics) == 0:
		return nil, errors.New("--topic is missing")
	case f.list && len(f.topics) > 0:
		return nil, errors.New("--list takes no --topic; --describe --topic does")
	case partitionsSet && !f.create && !f.alter, len(f.configs) > 0 && !f.create && !f.alter:
		return nil, errors.New("--partitions and --config go with --create and --alter")
	case len(f.deleteConfigs) > 0 && !f.alter:
		return nil, errors.New("--delete-config goes with --alter")
	case partitionsSet && f.partitions < 1:
		return nil, fmt.Errorf("--partitions must be at least 1, not %d", f.partitions)
	case f.alter && !partitionsSet && len(f.configs)+len(f.deleteConfigs) == 0:
		return nil, errors.New("--alter needs --partitions, --config or --delete-config")
	}
	return parseTopicConfigs(f.configs)
}

func (f *topicsFlags) run(ctx context.Context, configs map[string]*string, p topicsPrinter) error {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	client, err := f.connect(ctx, "korvet-topics")
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	switch {
	case f.create:
		return p.done(topics.Create(ctx, admin, f.topics, topics.CreateOptions{Partitions: f.partitions, ReplicationFactor: f.replicas, Configs: configs, IfNotExists: f.ifNotExists}))
	case f.alter:
		return p.done(topics.Alter(ctx, admin, f.topics, topics.AlterOptions{Partitions: f.partitions, Configs: f.changes(configs), IfExists: f.ifExists}))
	case f.delete:
		return p.done(topics.Delete(ctx, admin, f.topics, f.ifExists))
	case f.list:
		list, err := topics.List(ctx, admin)
		if err != nil {
			return err
		}
		return p.list(list)
	}
	described, err := topics.Describe(ctx, admin, f.topics, f.ifExists)
	if described == nil {
		return err
	}
	return errors.Join(err, p.describe(described))
}

// changes combines --config and --delete-config.
func (f *topicsFlags) changes(configs map[string]*string) []kadm.AlterConfig {
	var changes []kadm.AlterConfig
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: configs[name]})
	}
	for _, name := range trimEach(f.deleteConfigs) {
		changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
	}
	return changes
}
