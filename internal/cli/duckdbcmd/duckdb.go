// Package duckdbcmd implements korvet duckdb, which installs or downloads DuckDB.
package duckdbcmd

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/cli/duckdbinstall"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/query/install"
)

// New returns korvet duckdb.
func New(e *process.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "duckdb install|download",
		Short: "Install the DuckDB that runs SQL queries",
		Args:  usage.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newInstall(e), newDownload(e))
	return cmd
}

func newInstall(e *process.Env) *cobra.Command {
	var f duckdbinstall.Options
	cmd := &cobra.Command{
		Use:   "install",
		Short: "Install DuckDB " + install.Version + " and its extensions for korvet",
		Long: `Download DuckDB's shell and the extensions avro, httpfs and iceberg, about 60 MB, verify them, and put them into
a folder of korvet's. 'korvet sql' and running brokers find them there. A second run repairs the installation if needed.

The folder is korvet/duckdb in your data directory. For root it is ` + install.SystemDir + `, which serves all users.`,
		Example: `  korvet duckdb install
  sudo korvet duckdb install --from wheels`,
		Args: usage.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.Install(cmd.Context(), e) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.Dir, "dir", "",
		"install into this `directory` (default: $"+duckdbinstall.DirVariable+", or see above)")
	flags.StringVar(&f.From, "from", "", "use the files that 'korvet duckdb download' has put into this `directory`")
	defineIndex(&f, flags)
	return cmd
}

func newDownload(e *process.Env) *cobra.Command {
	var f duckdbinstall.Options
	var system string
	cmd := &cobra.Command{
		Use:     "download DIRECTORY",
		Short:   "Save DuckDB's files for a machine without internet access",
		Example: "  korvet duckdb download --platform linux/amd64 wheels",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" {
				return usage.Errorf("name one directory for the files")
			}
			f.Dir = args[0]
			return f.Download(cmd.Context(), e, system)
		},
	}
	cmd.Flags().StringVar(&system, "platform", install.ThisSystem, "that machine's `system`: linux or darwin, /amd64 or /arm64")
	defineIndex(&f, cmd.Flags())
	return cmd
}

func defineIndex(f *duckdbinstall.Options, flags *pflag.FlagSet) {
	flags.StringVar(&f.Index, "index-url", "",
		"download only from the Python package index at this `URL` (default: $PIP_INDEX_URL or $UV_DEFAULT_INDEX)")
}
