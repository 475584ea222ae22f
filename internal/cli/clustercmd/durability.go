package clustercmd

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/health/durability"
)

func newAcknowledgeLosses(e *process.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "acknowledge-losses",
		Short:   "End the reports of lost records",
		Long:    `Print the recorded losses and remove them, so that doctor and the console stop reporting them.`,
		Example: `  korvet cluster acknowledge-losses --config korvet.yml`,
	}
	return settings.Command(e, cmd, func(ctx context.Context, c *config.Config) error {
		losses, err := direct.AcknowledgeLosses(ctx, c)
		if err != nil {
			return err
		}
		for _, loss := range losses {
			fmt.Fprintln(e.Out, escape.Line(durability.Describe(loss)))
		}
		_, err = fmt.Fprintf(e.Out, "acknowledged %s\n", output.Count(len(losses), "report"))
		return err
	})
}

// printDurability writes the replicas or members as a table, and then what the installation survives and has lost.
func printDurability(w io.Writer, r *durability.Report) {
	if r.Peers != nil {
		fmt.Fprintln(w)
		printMembers(w, r.Peers)
	} else {
		printReplicas(w, r)
		fmt.Fprintln(w)
	}
	fmt.Fprintln(w, r.Survives)
	for _, loss := range r.Losses {
		fmt.Fprintln(w, escape.Line(durability.Describe(loss)))
	}
}

func printReplicas(w io.Writer, r *durability.Report) {
	if r.Replicated() {
		fmt.Fprintln(w, "\nREPLICA\tOF\tSTATE\tLAG\tLAST REPORT")
	}
	for _, p := range r.Primaries {
		for _, replica := range p.Replicas {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%ds ago\n", escape.Line(cmp.Or(replica.Address, "hidden")), p.Address,
				replica.State, output.Size(replica.LagBytes), replica.LagSeconds)
		}
		for range p.Missing() {
			fmt.Fprintf(w, "-\t%s\tmissing\t-\t-\n", p.Address)
		}
	}
}
