package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

func newTablesMisfits(e *env) *cobra.Command {
	var f tablesFlags
	var query inspect.MisfitQuery
	cmd := f.reportCommand(&cobra.Command{
		Use:   "misfits TOPIC",
		Short: "List the records that did not fit their columns, with the reason",
		Long: `List the values that are null in their columns, make a column text or are Debezium's placeholder, and the records
that have no columns at all. The list includes records that are not yet copied to the table.`,
		Example: `  korvet tables misfits trips
  korvet tables misfits trips --reason unconverted --limit 1000 --json`,
		Args: oneTopic,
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

func (f *tablesFlags) misfits(ctx context.Context, e *env, query inspect.MisfitQuery) error {
	if f.noRedis {
		return usageError{errors.New("misfits needs the topic's settings and schemas, so it cannot take --no-redis")}
	}
	if err := query.Validate(); err != nil {
		return usageError{err}
	}

	encoded, _ := json.Marshal(query) // This type always encodes.
	found, err := readTables(ctx, e, f, reportwire.MisfitsPrefix+string(encoded),
		func(ctx context.Context, s *inspect.Source) (*inspect.Misfits, error) { return s.Misfits(ctx, query) })
	if err != nil {
		return err
	}

	if found.More {
		e.warn(fmt.Sprintf("only the first %d are listed: raise --limit, or choose a --reason", query.Limit))
	}
	return tablesPrinter{out: e.out, json: f.json}.misfits(found)
}

func (p tablesPrinter) misfits(found *inspect.Misfits) error {
	if p.json {
		return printJSON(p.out, found)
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
