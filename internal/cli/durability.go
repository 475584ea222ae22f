package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/health/durability"
)

// withRedisFlags completes a command that changes something in Redis with a broker's settings.
func withRedisFlags(e *env, cmd *cobra.Command, run func(context.Context, *config.Config) error) *cobra.Command {
	var f redisFlags
	var timeout time.Duration
	f.define(cmd.Flags())
	cmd.Flags().DurationVar(&timeout, "timeout", 15*time.Second, "time limit of the command")
	cmd.Long += settingsHelp
	cmd.Args = noArgs
	cmd.Annotations = settingsAnnotation
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c, err := f.load(e)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
		defer cancel()
		return run(ctx, c)
	}
	return cmd
}

func newAcknowledgeLosses(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "acknowledge-losses",
		Short:   "End the reports of lost records",
		Long:    `Print the recorded losses and remove them, so that doctor and the console stop reporting them.`,
		Example: `  korvet cluster acknowledge-losses --config korvet.yml`,
	}
	return withRedisFlags(e, cmd, func(ctx context.Context, c *config.Config) error {
		losses, err := direct.AcknowledgeLosses(ctx, c)
		if err != nil {
			return err
		}
		for _, loss := range losses {
			fmt.Fprintln(e.out, escape.Line(durability.Describe(loss)))
		}
		_, err = fmt.Fprintf(e.out, "acknowledged %s\n", count(len(losses), "report"))
		return err
	})
}

func newRecountReplicas(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "recount-replicas",
		Short: "Stop expecting replicas that were removed",
		Long: `Make brokers expect only the replicas that each Redis primary has now. Run it after removing a replica for good. Never
run it on a primary that may be cut off from its replicas: a failover would lose what it acknowledges.`,
		Example: `  korvet redis recount-replicas --config korvet.yml`,
	}
	return withRedisFlags(e, cmd, func(ctx context.Context, c *config.Config) error {
		counts, err := direct.RecountReplicas(ctx, c)
		for _, address := range slices.Sorted(maps.Keys(counts)) {
			fmt.Fprintf(e.out, "%s has %s\n", escape.Line(address), count(counts[address], "replica"))
		}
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
				replica.State, sizeText(replica.LagBytes), replica.LagSeconds)
		}
		for range p.Missing() {
			fmt.Fprintf(w, "-\t%s\tmissing\t-\t-\n", p.Address)
		}
	}
}
