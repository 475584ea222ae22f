// Package configcmd implements korvet config, which prints the effective settings.
package configcmd

import (
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/datadir"
)

// New returns korvet config.
func New(e *process.Env) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "config",
		Short: "Print the effective settings and their sources, with secrets masked",
		Long: "Print the effective settings and their sources, with secrets masked. " +
			"They are those that 'korvet server' would use\n" +
			"here; for the installed service's, add --config " + settings.ServiceFile + "." + settings.Help,
		Example: `  korvet config
  korvet config --config /etc/korvet/korvet.yml | grep redis`,
		Args:        usage.NoArgs,
		Annotations: settings.Annotation,
		RunE: func(*cobra.Command, []string) error {
			if err := e.AddServiceVariables(file); err != nil {
				e.Warn(err.Error())
			}
			c, values, err := settings.Load(e, file, e.Settings)
			if err != nil {
				return err
			}
			if err := c.CheckExposure(); err != nil {
				e.Warn("a server refuses these settings: " + err.Error())
			}

			w := tabwriter.NewWriter(e.Out, 0, 0, 2, ' ', 0)
			tier := datadir.DefaultTier(*c)
			for _, v := range values.All() {
				if v.Name == "korvet.storage.remote.path" && tier != "" {
					v.Text, v.Origin = tier, "from korvet.redis.data-dir, if the child Redis is used"
				}
				fmt.Fprintf(w, "%s\t%s\t# %s\n", v.Name, escape.Line(v.Text), escape.Line(v.Origin))
			}
			return w.Flush()
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "YAML settings `file` (default "+config.DefaultFile+", if it exists)")
	return cmd
}
