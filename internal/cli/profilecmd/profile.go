// Package profilecmd implements korvet profile, which saves and selects the ways to connect to clusters.
package profilecmd

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/profiles"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/redact"
)

// New returns korvet profile.
func New(e *process.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "profile create|set|use|list|show|delete", Aliases: []string{"profiles"},
		Short: "Save a cluster's address, TLS settings and login, so that commands need no flags",
		Long: `Save a cluster's address, TLS settings and login under a name. Commands use the profile in --profile, or
else the one in ` + config.ProfileVariable + `, or else the current one. Other flags and variables override its values.
Profiles are Kafka client properties files in ~/.config/korvet/profiles, which only you can read.`,
		Example: `  korvet profile create prod -b broker:9093 --tls --sasl-username ann --sasl-password-file ann.txt
  korvet topics list
  korvet profile use none`,
		Args: usage.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newCreate(e), newSet(e), newUse(e), newList(e), newShow(e),
		newDelete(e))
	return cmd
}

// oneProfile requires one argument, a profile's name, and removes its padding in place.
func oneProfile(cmd *cobra.Command, args []string) error {
	if len(usage.TrimEach(args)) != 1 {
		return usage.Errorf("%s takes the name of one profile", cmd.CommandPath())
	}
	return nil
}

func newUse(e *process.Env) *cobra.Command {
	return &cobra.Command{
		Use: "use NAME|" + profiles.None, Short: "Choose the current profile", Args: oneProfile,
		Example: `  korvet profile use prod
  korvet profile use none`,
		RunE: func(_ *cobra.Command, args []string) error { return useProfile(e, args[0]) },
	}
}

func useProfile(e *process.Env, name string) error {
	if err := e.Profiles().Use(name); err != nil {
		return err
	}
	if name == profiles.None {
		fmt.Fprintln(e.Out, "Commands now use no profile.")
		return nil
	}
	for _, v := range []string{config.ProfileVariable, config.BootstrapVariable, config.RegistryVariable} {
		if value := e.Variable(v); value != "" && value != name {
			e.Warn(v + " is set, and takes precedence over the current profile")
		}
	}
	fmt.Fprintf(e.Out, "Commands now use profile %s.\n", name)
	return nil
}

type profileSummary struct {
	Name      string `json:"name"`
	Current   bool   `json:"current"`
	Bootstrap string `json:"bootstrap_servers"`
	TLS       bool   `json:"tls"`
	Login     string `json:"login,omitempty"`
}

func newList(e *process.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List the profiles", Args: usage.NoArgs,
		Example: "  korvet profile list",
	}
	asJSON := cmd.Flags().Bool("json", false, "print JSON")
	cmd.RunE = func(*cobra.Command, []string) error {
		list, err := listProfiles(e)
		if *asJSON {
			return errors.Join(err, output.JSON(e.Out, list))
		} else if len(list) == 0 && err == nil {
			fmt.Fprintln(e.Out, "There are no profiles. Add one with 'korvet profile create'.")
			return nil
		}
		w := tabwriter.NewWriter(e.Out, 0, 0, 2, ' ', 0)
		fmt.Fprintln(w, "CURRENT\tNAME\tBROKERS\tTLS\tLOGIN")
		for _, p := range list {
			fmt.Fprintln(w, escape.Row([]string{map[bool]string{true: "*"}[p.Current], p.Name, p.Bootstrap,
				map[bool]string{true: "yes", false: "no"}[p.TLS], p.Login}))
		}
		return errors.Join(err, w.Flush())
	}
	return cmd
}

// listProfiles returns the readable profiles, and the errors of the others.
func listProfiles(e *process.Env) ([]profileSummary, error) {
	names, namesErr := e.Profiles().Names()
	current, currentErr := e.SelectedProfile()
	failures := errors.Join(namesErr, currentErr)
	list := []profileSummary{}
	for _, name := range names {
		p, err := e.Profiles().Load(name, e.Warn)
		if err != nil {
			failures = errors.Join(failures, err)
			continue
		}
		summary := profileSummary{Name: name, Current: name == current, Bootstrap: redact.Text(p.Bootstrap),
			TLS: p.Protocol.TLS}
		if p.Protocol.SASL {
			summary.Login = p.Properties.Login()
		}
		list = append(list, summary)
	}
	return list, failures
}

func newShow(e *process.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "show [NAME]", Aliases: []string{"describe", "print"},
		Short:   "Print a profile, by default the current one, with secrets masked",
		Example: "  korvet profile show prod",
	}
	asJSON := cmd.Flags().Bool("json", false, "print JSON")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			name, err := e.SelectedProfile()
			if err != nil {
				return err
			} else if name == profiles.None {
				return errors.New("no profile is current: name one of 'korvet profile list'")
			}
			args = []string{name}
		}
		if err := oneProfile(cmd, args); err != nil {
			return err
		}
		p, err := e.Profiles().Load(args[0], e.Warn)
		if err != nil {
			return err
		}
		masked := p.Masked()
		if *asJSON {
			return output.JSON(e.Out, map[string]any{"name": p.Name, "file": p.Path, "properties": masked})
		}
		fmt.Fprintln(e.Out, "#", escape.Line(p.Path))
		for _, name := range slices.Sorted(maps.Keys(masked)) {
			fmt.Fprintln(e.Out, escape.Line(name+"="+masked[name]))
		}
		return nil
	}
	return cmd
}

func newDelete(e *process.Env) *cobra.Command {
	return &cobra.Command{
		Use: "delete NAME", Short: "Delete a profile with its secrets", Args: oneProfile,
		Example: "  korvet profile delete staging",
		RunE: func(_ *cobra.Command, args []string) error {
			if err := e.Profiles().Delete(args[0]); err != nil {
				return err
			}
			fmt.Fprintf(e.Out, "Deleted profile %s.\n", args[0])
			return nil
		},
	}
}
