package profilecmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/clientconfig"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/profiles"
	"github.com/korvet-io/korvet/internal/cli/usage"
)

// profileFlags are the values to save in a profile.
type profileFlags struct {
	broker   connection.Flags
	registry connection.RegistryFlag
}

func (f *profileFlags) define(cmd *cobra.Command) {
	f.broker.Saving = true
	f.broker.Define(cmd.Flags())
	f.registry.Define(cmd.Flags())
	cmd.Flags().Lookup("bootstrap-server").Usage = "comma-separated `host:port` list of brokers"
	cmd.Flags().Lookup("schema-registry").Usage = "`URL` of a broker's HTTP port (default: the broker is asked)"
	cmd.Flags().Lookup("profile").Usage = "start from the values of the profile of this `name`"
}

func newCreate(e *process.Env) *cobra.Command {
	var f profileFlags
	cmd := &cobra.Command{
		Use: "create NAME", Aliases: []string{"add"}, Short: "Save the given flags as a profile", Args: oneProfile,
		Long: `Save the given flags as a profile. The first profile becomes the current one. Passwords are copied into it;
certificates, keys and tokens stay in their files, and are read by each command.`,
		Example: `  korvet profile create prod -b broker:9093 --tls --sasl-username ann --sasl-password-file ann.txt
  korvet profile create staging --command-config client.properties --schema-registry https://staging:8443`,
	}
	f.define(cmd)
	use := cmd.Flags().Bool("use", false, "make it the current profile")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		names, err := e.Profiles().Names()
		if err != nil {
			return err
		}
		if slices.Contains(names, args[0]) {
			return fmt.Errorf("profile %s exists: change it with 'korvet profile set'", args[0])
		}
		if err := f.save(cmd, e, args[0]); err != nil {
			return err
		}
		useByDefault := len(names) == 0 && !cmd.Flags().Changed("use")
		if *use || useByDefault {
			return useProfile(e, args[0])
		}
		fmt.Fprintf(e.Out, "Select it with --profile %s or 'korvet profile use %[1]s'.\n", args[0])
		return nil
	}
	return cmd
}

func newSet(e *process.Env) *cobra.Command {
	var f profileFlags
	cmd := &cobra.Command{
		Use: "set NAME", Aliases: []string{"alter"}, Short: "Change the given values in a profile", Args: oneProfile,
		Example: `  korvet profile set prod --sasl-password-file new-password.txt`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().NFlag() == 0 || f.broker.ProfileName != "" {
				return usage.Errorf("give the flags to change, such as -b or --sasl-password-file")
			}
			f.broker.ProfileName = args[0]
			return f.save(cmd, e, args[0])
		},
	}
	f.define(cmd)
	cmd.Flags().Lookup("profile").Hidden = true
	return cmd
}

// save checks that a client can be built from the flags, without connecting.
func (f *profileFlags) save(cmd *cobra.Command, e *process.Env, name string) error {
	if err := profiles.CheckName(name); err != nil {
		return usage.Error(err)
	}
	isolated := *e
	isolated.Vars = slices.DeleteFunc(slices.Clone(e.Vars), func(v string) bool {
		return strings.HasPrefix(v, "KORVET_")
	})
	if err := f.broker.Resolve(&isolated, cmd.Flags().Changed); err != nil {
		return usage.Error(err)
	}
	_, clientErr := f.broker.Properties.Options(cmd.Context(), f.broker.Protocol)
	_, registryErr := f.registry.URL(&isolated, &f.broker)
	if err := cmp.Or(connection.CheckBrokers(f.broker.Bootstrap), clientErr, registryErr); err != nil {
		return usage.Error(err)
	}
	if hint := f.broker.Properties.LoginHint(); hint != "" && f.broker.Protocol.SASL {
		e.Warn(hint)
	}
	if cmd.Flags().Changed("schema-registry") {
		f.broker.Properties[clientconfig.RegistryURL] = f.registry.Address
	}
	path, err := e.Profiles().Save(profiles.Profile{
		Name: name, Bootstrap: strings.Join(connection.SeedBrokers(f.broker.Bootstrap), ","),
		Protocol: f.broker.Protocol, Properties: f.broker.Properties,
	})
	if err == nil {
		fmt.Fprintf(e.Out, "Saved profile %s in %s.\n", name, path)
	}
	return err
}
