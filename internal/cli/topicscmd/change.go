package topicscmd

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/cli/output"
)

func (f *topicsFlags) runAlter(
	ctx context.Context, client *kgo.Client, configs map[string]*string, p printer,
) error {
	o := topics.AlterOptions{
		Partitions: f.partitions, Configs: f.changes(configs), IfExists: f.ifExists, DryRun: f.dryRun,
	}
	losses := topics.HistoryLostByAlter(ctx, client, f.topics, o.Configs)
	admin := kadm.NewClient(client)
	for _, topic := range f.topics {
		if warning := topics.CompactionWarning(ctx, admin, topic, o.Configs); warning != "" {
			output.Warning(p.err, warning)
		}
	}

	results, err := topics.Alter(ctx, admin, f.topics, o)
	if !f.dryRun {
		f.warnOfMissingTables(ctx, admin, results, p.err)
	}
	warnOfCollidingTables(ctx, admin, results, configs, p.err)
	return p.doneWithLosses(results, losses, err)
}

func (f *topicsFlags) runDelete(ctx context.Context, client *kgo.Client, p printer) error {
	losses := topics.HistoryLostByDelete(ctx, client, f.topics)
	run := topics.Delete
	if f.dryRun {
		run = topics.PlanDelete
	}
	results, err := run(ctx, kadm.NewClient(client), f.topics, f.ifExists)
	return p.doneWithLosses(results, losses, err)
}

// doneWithLosses is done, after a warning for each topic that loses history. A refused change loses none.
func (p printer) doneWithLosses(results []topics.Result, losses topics.HistoryLosses, err error) error {
	results = losses.AddTo(results)
	for _, r := range results {
		if r.TableHistory != nil {
			output.Warning(p.err, r.TableHistory.Warning(r.Topic))
		}
	}
	return p.done(results, err)
}
