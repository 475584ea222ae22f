package servercmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/health/container"
)

// NewHealthcheck returns korvet healthcheck.
func NewHealthcheck(e *process.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "healthcheck",
		Short:   "Check that the server in this container is ready",
		Example: "  docker exec broker korvet healthcheck",
		Hidden:  true, // It works only in korvet's image.
		Args:    usage.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			answer, err := container.Check(cmd.Context())
			if err != nil {
				return err
			}

			_, err = fmt.Fprintln(e.Out, answer)
			return err
		},
	}
}
