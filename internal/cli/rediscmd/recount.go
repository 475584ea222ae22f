package rediscmd

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/config"
)

func newRecountReplicas(e *process.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "recount-replicas",
		Short: "Stop expecting replicas that were removed",
		Long: `Make brokers expect only the replicas that each Redis primary has now. Run it after removing a replica for good. Never
run it on a primary that may be cut off from its replicas: a failover would lose what it acknowledges.`,
		Example: `  korvet redis recount-replicas --config korvet.yml`,
	}
	return settings.Command(e, cmd, func(ctx context.Context, c *config.Config) error {
		counts, err := direct.RecountReplicas(ctx, c)
		for _, address := range slices.Sorted(maps.Keys(counts)) {
			fmt.Fprintf(e.Out, "%s has %s\n", escape.Line(address), output.Count(counts[address], "replica"))
		}
		return err
	})
}
