package schemascmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/schemas"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/units"
)

func newCompatibility(e *process.Env) *cobra.Command {
	var f schemasFlags
	cmd := &cobra.Command{
		Use: "compatibility SUBJECT|--global", Short: "Print or set the compatibility level",
		Long: `Print or set the level that new versions must meet: NONE, BACKWARD, FORWARD or FULL, or one of the last
three with _TRANSITIVE, which compares with all earlier versions. A subject without a level has the global one.`,
		Example: `  korvet schemas compatibility orders-value --set full`,
	}
	global := cmd.Flags().Bool("global", false, "select the level of all subjects that have none of their own")
	level := cmd.Flags().String("set", "", "set this `level`")
	reset := cmd.Flags().Bool("reset", false, "remove the level, together with the other settings in /config")
	return f.bind(e, cmd, 0, 1, func(ctx context.Context, r schemas.Registry, args []string) (err error) {
		set := cmd.Flags().Changed("set")
		switch {
		case *global == (len(args) == 1):
			return usage.Errorf("give either a subject or --global")
		case set && *reset:
			return usage.Errorf("--set and --reset cannot be combined")
		case set && units.Trim(*level) == "":
			return usage.Errorf("--set needs a level, such as BACKWARD")
		}
		subject, owner := "", "the registry"
		if !*global {
			subject, owner = args[0], "subject "+args[0]
		}
		if set {
			err = r.SetLevel(ctx, subject, strings.ToUpper(units.Trim(*level)))
		} else if *reset {
			err = r.ResetLevel(ctx, subject)
		}
		if err != nil {
			return fmt.Errorf("change the compatibility of %s: %w", owner, err)
		}
		current, err := r.Level(ctx, subject)
		if err != nil {
			return fmt.Errorf("read the compatibility of %s: %w", owner, err)
		}
		if !*global {
			warnOfEmptySubject(ctx, e, r, subject)
		}
		if f.json {
			return output.JSON(e.Out, map[string]any{"subject": subject, "compatibility": current})
		}
		_, err = fmt.Fprintf(e.Out, "The compatibility of %s is %s.\n", escape.Line(owner), escape.Line(current))
		return err
	})
}

// warnOfEmptySubject points out a name that may be mistyped. A subject without a schema can have a level, and every
// schema is compatible with it.
func warnOfEmptySubject(ctx context.Context, e *process.Env, r schemas.Registry, subject string) {
	if _, err := r.SubjectVersions(ctx, subject); schemas.IsNotFound(err) {
		e.Warn("subject " + subject + " has no schema")
	}
}
