package settings

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
)

// AnnotationKey marks the commands that take --korvet.* flags.
const AnnotationKey = "korvet.settings"

// Annotation is the Annotations of a command that takes --korvet.* flags. All others refuse them.
var Annotation = map[string]string{AnnotationKey: "yes"}

// Help is the last paragraph in the help of such a command.
const Help = `

Every setting can also be given as a flag, such as --korvet.broker.port=9093. 'korvet config' lists them, and
'korvet docs reference/settings' explains them.`

// Command completes a command that changes something in Redis with a broker's settings.
func Command(e *process.Env, cmd *cobra.Command, run func(context.Context, *config.Config) error) *cobra.Command {
	var f Flags
	var timeout time.Duration
	f.Define(cmd.Flags())
	cmd.Flags().DurationVar(&timeout, "timeout", 15*time.Second, "time limit of the command")
	cmd.Long += Help
	cmd.Args = usage.NoArgs
	cmd.Annotations = Annotation
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c, err := f.Load(e)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
		defer cancel()
		return run(ctx, c)
	}
	return cmd
}
