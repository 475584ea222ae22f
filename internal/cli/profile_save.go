package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/clientconfig"
	"github.com/korvet-io/korvet/internal/cli/profiles"
)

// profileFlags are the values to save in a profile.
type profileFlags struct {
	connectionFlags
	registry registryFlag
}

func (f *profileFlags) define(cmd *cobra.Command) {
	f.saving = true
	f.connectionFlags.define(cmd.Flags())
	f.registry.define(cmd.Flags())
	cmd.Flags().Lookup("bootstrap-server").Usage = "comma-separated `host:port` list of brokers"
	cmd.Flags().Lookup("schema-registry").Usage = "`URL` of a broker's HTTP port (default: the broker is asked)"
	cmd.Flags().Lookup("profile").Usage = "start from the values of the profile of this `name`"
}

func newProfileCreate(e *env) *cobra.Command {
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
		names, err := e.profiles().Names()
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
			return e.useProfile(args[0])
		}
		fmt.Fprintf(e.out, "Select it with --profile %s or 'korvet profile use %[1]s'.\n", args[0])
		return nil
	}
	return cmd
}

func newProfileSet(e *env) *cobra.Command {
	var f profileFlags
	cmd := &cobra.Command{
		Use: "set NAME", Aliases: []string{"alter"}, Short: "Change the given values in a profile", Args: oneProfile,
		Example: `  korvet profile set prod --sasl-password-file new-password.txt`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().NFlag() == 0 || f.profileName != "" {
				return usageError{errors.New("give the flags to change, such as -b or --sasl-password-file")}
			}
			f.profileName = args[0]
			return f.save(cmd, e, args[0])
		},
	}
	f.define(cmd)
	cmd.Flags().Lookup("profile").Hidden = true
	return cmd
}

// save checks that a client can be built from the flags, without connecting.
func (f *profileFlags) save(cmd *cobra.Command, e *env, name string) error {
	if err := profiles.CheckName(name); err != nil {
		return usageError{err}
	}
	isolated := *e
	isolated.vars = slices.DeleteFunc(slices.Clone(e.vars), func(v string) bool {
		return strings.HasPrefix(v, "KORVET_")
	})
	if err := f.resolve(&isolated, cmd.Flags().Changed); err != nil {
		return usageError{err}
	}
	_, clientErr := f.properties.Options(cmd.Context(), f.protocol)
	_, registryErr := f.registry.url(&isolated, &f.connectionFlags)
	if err := cmp.Or(checkBrokers(f.bootstrap), clientErr, registryErr); err != nil {
		return usageError{err}
	}
	if hint := f.properties.LoginHint(); hint != "" && f.protocol.SASL {
		e.warn(hint)
	}
	if cmd.Flags().Changed("schema-registry") {
		f.properties[clientconfig.RegistryURL] = f.registry.address
	}
	path, err := e.profiles().Save(profiles.Profile{Name: name, Bootstrap: strings.Join(seedBrokers(f.bootstrap), ","),
		Protocol: f.protocol, Properties: f.properties})
	if err == nil {
		fmt.Fprintf(e.out, "Saved profile %s in %s.\n", name, path)
	}
	return err
}
