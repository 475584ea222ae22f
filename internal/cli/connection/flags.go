// Package connection turns a command's flags, variables and profile into clients of a broker's Kafka and HTTP ports. It
// checks that an address which the user has not named belongs to the same cluster as those that the user has.
package connection

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/cli/clientconfig"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/profiles"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/config/secretfile"
	"github.com/korvet-io/korvet/internal/security"
)

// Flags say where a cluster is and how to log in to it.
type Flags struct {
	Bootstrap     string
	commandConfig string
	ProfileName   string
	tls           bool
	Saving        bool                       // the flags are the values of a profile, which resolves them itself
	prefix        string                     // of the flags' names
	values        [len(securityFlags)]string // by index of securityFlags

	// The rest is set by Resolve.
	Properties clientconfig.Properties // of --command-config or the profile, with the flags applied
	Protocol   clientconfig.Protocol
	Named      bool  // a flag, the environment, the file or the profile names the brokers
	Invalid    error // why the flags cannot be used to connect

	onCommandLine bool     // a flag or the file names the brokers
	OnlyHTTP      *url.URL // the HTTP port, if that is named and the brokers are not

	profile        *profiles.Profile // nil if none applies
	ignoredProfile string            // the current one, if it is for other brokers
}

// DefaultBootstrap is the broker of a command that names none.
const DefaultBootstrap = "localhost:9092"

// securityFlags each override one property of --command-config. Secrets come from files, because other users can see a
// command line.
var securityFlags = [...]struct {
	name, property, usage string
	resolve               func(string) (string, error) // nil: the flag's value is the property's
}{
	{"tls-ca-file", "ssl.ca.location",
		"PEM `file` of the authorities to trust instead of the system's; implies TLS", nil},
	{"tls-cert-file", "ssl.certificate.location", "PEM `file` of the client certificate; implies TLS", nil},
	{"tls-key-file", "ssl.key.location", "PEM `file` of the client certificate's key", nil},
	{"tls-key-password-file", "ssl.key.password", "`file` with the password of an encrypted key", secretfile.ReadText},
	{"sasl-username", "sasl.username", "`user` to log in as", nil},
	{"sasl-password-file", "sasl.password", "`file` with the user's password", secretfile.ReadText},
	{"sasl-token-file", clientconfig.TokenEndpoint, "`file` with an OAUTHBEARER token",
		func(path string) (string, error) { return "file:" + path, nil }},
	{"sasl-keytab-file", clientconfig.Keytab, "Kerberos keytab `file`; implies GSSAPI", nil},
	{"sasl-principal", clientconfig.Principal, "Kerberos `principal` (default: the keytab's first); implies GSSAPI", nil},
	// It is last, because a new user or token clears a profile's mechanism.
	{"sasl-mechanism", "sasl.mechanism",
		"`name`: SCRAM-SHA-256 (the default), SCRAM-SHA-512, PLAIN, OAUTHBEARER, GSSAPI or AWS_MSK_IAM", nil},
}

// Define adds --bootstrap-server and the flags of DefineSecurity. ResolveAll completes them before the command runs.
func (f *Flags) Define(flags *pflag.FlagSet) {
	flags.StringVarP(&f.Bootstrap, "bootstrap-server", "b", DefaultBootstrap,
		"comma-separated `host:port` list of brokers; overrides $"+config.BootstrapVariable+" and the profile")
	f.DefineSecurity(flags, "", "")
}

// CommandConfigFlag is the value of --command-config. It leads from a command to its Flags.
type CommandConfigFlag struct{ *Flags }

// String implements pflag.Value.
func (v CommandConfigFlag) String() string { return v.commandConfig }

// Type implements pflag.Value.
func (v CommandConfigFlag) Type() string { return "string" }

// Set implements pflag.Value.
func (v CommandConfigFlag) Set(text string) (err error) {
	v.commandConfig, err = location.Path(text)
	return err
}

// ResolveAll completes the connection flags of a command, before it runs.
func ResolveAll(e *process.Env, flags *pflag.FlagSet) {
	flags.VisitAll(func(flag *pflag.Flag) {
		if v, ok := flag.Value.(CommandConfigFlag); ok && !v.Saving {
			v.Invalid = v.Resolve(e, flags.Changed)
			registry, _ := flags.GetString("schema-registry") // empty if there is no such flag
			v.noteOnlyHTTP(e, registry)
		}
	})
}

// noteOnlyHTTP sets OnlyHTTP, given the value of the flag for the HTTP port.
func (f *Flags) noteOnlyHTTP(e *process.Env, value string) {
	if !f.Named && f.GivenHTTPAddress(e, value) != "" {
		f.OnlyHTTP, _ = f.HTTPAddress(e, "", value) // the commands that use an invalid address report it
	}
}

// Resolve reads the files that the flags name and chooses the brokers. Each file is read once, because it may be a
// pipe.
func (f *Flags) Resolve(e *process.Env, changed func(string) bool) (err error) {
	fileFlag := "--" + f.prefix + "command-config"
	source := "--" + f.prefix + "bootstrap-server"
	f.Named = changed(f.prefix + "bootstrap-server")
	f.onCommandLine = f.Named
	if address := f.variable(e, config.BootstrapVariable); !f.Named && f.prefix == "" && address != "" {
		f.Bootstrap, f.Named = address, true
		source = config.BootstrapVariable
	}
	f.Properties = clientconfig.Properties{}
	if f.commandConfig != "" {
		f.Properties, err = clientconfig.Load(f.commandConfig)
		if err != nil {
			return fmt.Errorf("%s: %w", fileFlag, err)
		}
	}
	if changed(f.prefix+"command-config") && len(f.Properties) == 0 && !f.Named {
		e.Warn(fmt.Sprintf("%s %q gives no properties, so it names no broker", fileFlag, f.commandConfig))
	}
	switch inFile, err := f.Properties.Bootstrap(); {
	case err != nil && !f.Named:
		return fmt.Errorf("%s: %w", fileFlag, err)
	case inFile != "" && !f.Named:
		f.Bootstrap, f.Named = inFile, true
		f.onCommandLine = true
	case inFile != "" && !shareBroker(f.Bootstrap, inFile):
		e.Warn(fmt.Sprintf("connecting to %s from %s, not to %s from bootstrap.servers in %s",
			redact.Text(f.Bootstrap), source, redact.Text(inFile), f.commandConfig))
	}
	if err := f.applyProfile(e); err != nil {
		return err
	} else if err := f.applySecurityFlags(changed(f.prefix + "tls")); err != nil {
		return err
	}
	if name := f.Properties.Unused(f.Protocol); name != "" && !changed(f.prefix+"tls") {
		file := f.commandConfig
		if file == "" && f.profile != nil {
			file = f.profile.Path
		}
		e.Warn(fmt.Sprintf("%s in %s is ignored, because security.protocol does not select it", name, file))
	}
	if warning := f.Properties.LoginWarning(); warning != "" && f.Protocol.SASL {
		e.Warn(warning)
	}
	return nil
}

// DefineSecurity adds the TLS and SASL flags, with a prefix for their names and one for their descriptions.
func (f *Flags) DefineSecurity(flags *pflag.FlagSet, prefix, usagePrefix string) {
	f.prefix = prefix
	flags.Var(CommandConfigFlag{f}, prefix+"command-config",
		usagePrefix+"Kafka client properties `file` with bootstrap.servers, TLS and SASL settings")
	flags.StringVar(&f.ProfileName, prefix+"profile", "",
		usagePrefix+"`name` of a saved address, TLS settings and login, or none; see 'korvet profile'")
	flags.BoolVar(&f.tls, prefix+"tls", false, usagePrefix+"connect with TLS")
	for i, flag := range securityFlags {
		flags.StringVar(&f.values[i], prefix+flag.name, "", usagePrefix+flag.usage)
	}
}

// HasSecurity reports whether any flag of DefineSecurity is set.
func (f *Flags) HasSecurity() bool { return f.namesProfile() || f.hasFlagsBesideProfile() }

func (f *Flags) hasFlagsBesideProfile() bool {
	return f.commandConfig != "" || f.tls || f.values != [len(securityFlags)]string{}
}

// InFlags reports whether the command line itself names a broker, or says how to connect to one.
func (f *Flags) InFlags() bool { return f.onCommandLine || f.HasSecurity() }

// Connect returns a client that has logged in.
func (f *Flags) Connect(ctx context.Context, clientID string, more ...kgo.Opt) (*kgo.Client, error) {
	if f.Invalid != nil {
		return nil, usage.Error(f.Invalid)
	}
	options, err := f.Properties.Options(ctx, f.Protocol)
	if err != nil && f.profile != nil && !f.hasFlagsBesideProfile() {
		err = fmt.Errorf("%w (profile %s: change it with 'korvet profile set %[2]s')", err, f.profile.Name)
	}
	if err != nil {
		return nil, usage.Error(err)
	}
	client, err := openClient(ctx, f.Bootstrap, clientID, append(options, more...)...)
	if hint := f.Properties.LoginHint(); hint != "" && errors.Is(err, kerr.SaslAuthenticationFailed) {
		err = fmt.Errorf("%w; %s", err, hint)
	}
	if err != nil && f.ignoredProfile != "" {
		err = fmt.Errorf("%w (profile %s is for other brokers: --profile %[2]s applies it here)", err, f.ignoredProfile)
	} else if err != nil && f.profile != nil {
		err = fmt.Errorf("%w (profile %s)", err, f.profile.Name)
	}
	if err != nil {
		return nil, err
	}

	if err := f.checkDefaultBroker(ctx, client); err != nil {
		client.Close()
		return nil, err
	}
	return client, nil
}

// WithClient connects and calls use, both within the timeout.
func (f *Flags) WithClient(
	ctx context.Context, clientID string, timeout time.Duration, use func(context.Context, *kgo.Client) error,
) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	client, err := f.Connect(ctx, clientID)
	if err != nil {
		return err
	}
	defer client.Close()
	return use(ctx, client)
}

// applySecurityFlags overrides the properties with the TLS and SASL flags, and sets the protocol.
func (f *Flags) applySecurityFlags(tlsGiven bool) (err error) {
	f.Protocol, err = f.Properties.Protocol()
	if err != nil {
		return err
	}
	fromProfile := f.profile != nil && f.commandConfig == ""
	overridesProfile := tlsGiven && fromProfile
	if f.tls || overridesProfile {
		f.Protocol.TLS = f.tls
	}
	for i, flag := range securityFlags {
		value := f.values[i]
		if value == "" {
			continue
		}
		if flag.resolve != nil {
			value, err = flag.resolve(value)
			if err != nil {
				return fmt.Errorf("--%s%s: %w", f.prefix, flag.name, err)
			}
		}
		if fromProfile {
			f.Properties.ClearFor(flag.property, value)
		}
		f.Properties[flag.property] = value
		if flag.property == clientconfig.Keytab || flag.property == clientconfig.Principal {
			f.Properties["sasl.mechanism"] = security.GSSAPIMechanism
		}
		f.Protocol.TLS = f.Protocol.TLS || strings.HasPrefix(flag.name, "tls-")
		f.Protocol.SASL = f.Protocol.SASL || strings.HasPrefix(flag.name, "sasl-")
	}
	return nil
}

// SecurityFlagNames returns the names of the flags that each override one TLS or SASL property.
func SecurityFlagNames() (names []string) {
	for _, flag := range securityFlags {
		names = append(names, flag.name)
	}
	return names
}

// Of resolves a command's connection flags, or the defaults if it has none.
func Of(e *process.Env, cmd *cobra.Command) *Flags {
	f := &Flags{Bootstrap: DefaultBootstrap}
	if flag := cmd.Flags().Lookup("command-config"); flag != nil {
		f = flag.Value.(CommandConfigFlag).Flags
	}
	f.Invalid = f.Resolve(e, cmd.Flags().Changed)
	return f
}

// Ambient returns the cluster that the environment or the current profile names, for a command without
// connection flags.
func Ambient(e *process.Env) *Flags {
	f := &Flags{Bootstrap: DefaultBootstrap}
	f.Invalid = f.Resolve(e, func(string) bool { return false })
	f.noteOnlyHTTP(e, "")
	return f
}
