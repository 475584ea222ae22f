package tablescmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

func newMisfits(e *process.Env) *cobra.Command {
	var f tablesFlags
	var query inspect.MisfitQuery
	cmd := f.reportCommand(&cobra.Command{
		Use:   "misfits TOPIC",
		Short: "List the records that did not fit their columns, with the reason",
		Long: `List the values that are null in their columns, make a column text or are Debezium's placeholder, and the records
that have no columns at all. The list includes records that are not yet copied to the table.`,
		Example: `  korvet tables misfits trips
  korvet tables misfits trips --reason unconverted --limit 1000 --json`,
		Args: usage.OneTopic,
		RunE: func(cmd *cobra.Command, args []string) error {
			query.Name = args[0]
			return f.misfits(cmd.Context(), e, query)
		},
	})

	flags := cmd.Flags()
	flags.StringSliceVar(&query.Reasons, "reason", nil, "list only these comma-separated `reasons`; repeatable")
	flags.IntVar(&query.Limit, "limit", 100, "the most `entries` to list")
	flags.Lookup("no-redis").Hidden = true
	return cmd
}

func (f *tablesFlags) misfits(ctx context.Context, e *process.Env, query inspect.MisfitQuery) error {
	if f.noRedis {
		return usage.Errorf("misfits needs the topic's settings and schemas, so it cannot take --no-redis")
	}
	if err := query.Validate(); err != nil {
		return usage.Error(err)
	}

	encoded, _ := json.Marshal(query) // This type always encodes.
	found, err := readTables(ctx, e, f, reportwire.MisfitsPrefix+string(encoded),
		func(ctx context.Context, s *inspect.Source) (*inspect.Misfits, error) { return s.Misfits(ctx, query) })
	if err != nil {
		return err
	}

	if found.More {
		e.Warn(fmt.Sprintf("only the first %d are listed: raise --limit, or choose a --reason", query.Limit))
	}
	return printer{out: e.Out, json: f.json}.misfits(found)
}

func (p printer) misfits(found *inspect.Misfits) error {
	if p.json {
		return output.JSON(p.out, found)
	}
	if len(found.Misfits) == 0 {
		_, err := fmt.Fprintln(p.out, "no misfits")
		return err
	}

	w := tabwriter.NewWriter(p.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "PARTITION\tOFFSET\tCOLUMN\tVALUE\tREASON")
	for _, m := range found.Misfits {
		fmt.Fprintf(w, "%d\t%d\t%s\t%s\t%s: %s\n", m.Partition, m.Offset, cmp.Or(m.Column, "-"),
			escape.Line(cmp.Or(m.Value, "-")), m.Reason, m.Message)
	}
	return w.Flush()
}
