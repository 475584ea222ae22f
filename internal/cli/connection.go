package cli

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/cli/clientconfig"
	"github.com/korvet-io/korvet/internal/cli/profiles"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/config/secretfile"
	"github.com/korvet-io/korvet/internal/security"
)

// connectionFlags say where a cluster is and how to log in to it.
type connectionFlags struct {
	bootstrap     string
	commandConfig string
	profileName   string
	tls           bool
	saving        bool                       // the flags are the values of a profile, which resolves them itself
	prefix        string                     // of the flags' names
	values        [len(securityFlags)]string // by index of securityFlags

	// The rest is set by resolve.
	properties clientconfig.Properties // of --command-config or the profile, with the flags applied
	protocol   clientconfig.Protocol
	named      bool  // a flag, the environment, the file or the profile names the brokers
	invalid    error // why the flags cannot be used to connect

	onCommandLine bool     // a flag or the file names the brokers
	onlyHTTP      *url.URL // the HTTP port, if that is named and the brokers are not

	profile        *profiles.Profile // nil if none applies
	ignoredProfile string            // the current one, if it is for other brokers
}

const defaultBootstrap = "localhost:9092"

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

func (f *connectionFlags) define(flags *pflag.FlagSet) {
	flags.StringVarP(&f.bootstrap, "bootstrap-server", "b", defaultBootstrap,
		"comma-separated `host:port` list of brokers; overrides $"+config.BootstrapVariable+" and the profile")
	f.defineSecurity(flags, "", "")
}

// commandConfigFlag is the value of --command-config. It leads from a command to its connectionFlags.
type commandConfigFlag struct{ *connectionFlags }

func (v commandConfigFlag) String() string { return v.commandConfig }
func (v commandConfigFlag) Type() string   { return "string" }

func (v commandConfigFlag) Set(text string) (err error) {
	v.commandConfig, err = location.Path(text)
	return err
}

// resolveConnections completes the connection flags of a command, before it runs.
func (e *env) resolveConnections(flags *pflag.FlagSet) {
	flags.VisitAll(func(flag *pflag.Flag) {
		if v, ok := flag.Value.(commandConfigFlag); ok && !v.saving {
			v.invalid = v.resolve(e, flags.Changed)
			registry, _ := flags.GetString("schema-registry") // empty if there is no such flag
			v.noteOnlyHTTP(e, registry)
		}
	})
}

// noteOnlyHTTP sets onlyHTTP, given the value of the flag for the HTTP port.
func (f *connectionFlags) noteOnlyHTTP(e *env, value string) {
	if !f.named && f.givenHTTPAddress(e, value) != "" {
		f.onlyHTTP, _ = f.httpAddress(e, "", value) // the commands that use an invalid address report it
	}
}

// resolve reads the files that the flags name and chooses the brokers. Each file is read once, because it may be a
// pipe.
func (f *connectionFlags) resolve(e *env, changed func(string) bool) (err error) {
	fileFlag := "--" + f.prefix + "command-config"
	source := "--" + f.prefix + "bootstrap-server"
	f.named = changed(f.prefix + "bootstrap-server")
	f.onCommandLine = f.named
	if address := f.variable(e, config.BootstrapVariable); !f.named && f.prefix == "" && address != "" {
		f.bootstrap, f.named = address, true
		source = config.BootstrapVariable
	}
	f.properties = clientconfig.Properties{}
	if f.commandConfig != "" {
		f.properties, err = clientconfig.Load(f.commandConfig)
		if err != nil {
			return fmt.Errorf("%s: %w", fileFlag, err)
		}
	}
	if changed(f.prefix+"command-config") && len(f.properties) == 0 && !f.named {
		e.warn(fmt.Sprintf("%s %q gives no properties, so it names no broker", fileFlag, f.commandConfig))
	}
	switch inFile, err := f.properties.Bootstrap(); {
	case err != nil && !f.named:
		return fmt.Errorf("%s: %w", fileFlag, err)
	case inFile != "" && !f.named:
		f.bootstrap, f.named = inFile, true
		f.onCommandLine = true
	case inFile != "" && !shareBroker(f.bootstrap, inFile):
		e.warn(fmt.Sprintf("connecting to %s from %s, not to %s from bootstrap.servers in %s",
			redact.Text(f.bootstrap), source, redact.Text(inFile), f.commandConfig))
	}
	if err := f.applyProfile(e); err != nil {
		return err
	} else if err := f.applySecurityFlags(changed(f.prefix + "tls")); err != nil {
		return err
	}
	if name := f.properties.Unused(f.protocol); name != "" && !changed(f.prefix+"tls") {
		file := f.commandConfig
		if file == "" && f.profile != nil {
			file = f.profile.Path
		}
		e.warn(fmt.Sprintf("%s in %s is ignored, because security.protocol does not select it", name, file))
	}
	if warning := f.properties.LoginWarning(); warning != "" && f.protocol.SASL {
		e.warn(warning)
	}
	return nil
}

// defineSecurity adds the TLS and SASL flags, with a prefix for their names and one for their descriptions.
func (f *connectionFlags) defineSecurity(flags *pflag.FlagSet, prefix, usagePrefix string) {
	f.prefix = prefix
	flags.Var(commandConfigFlag{f}, prefix+"command-config",
		usagePrefix+"Kafka client properties `file` with bootstrap.servers, TLS and SASL settings")
	flags.StringVar(&f.profileName, prefix+"profile", "",
		usagePrefix+"`name` of a saved address, TLS settings and login, or none; see 'korvet profile'")
	flags.BoolVar(&f.tls, prefix+"tls", false, usagePrefix+"connect with TLS")
	for i, flag := range securityFlags {
		flags.StringVar(&f.values[i], prefix+flag.name, "", usagePrefix+flag.usage)
	}
}

// hasSecurity reports whether any flag of defineSecurity is set.
func (f *connectionFlags) hasSecurity() bool { return f.namesProfile() || f.hasFlagsBesideProfile() }

func (f *connectionFlags) hasFlagsBesideProfile() bool {
	return f.commandConfig != "" || f.tls || f.values != [len(securityFlags)]string{}
}

// inFlags reports whether the command line itself names a broker, or says how to connect to one.
func (f *connectionFlags) inFlags() bool { return f.onCommandLine || f.hasSecurity() }

// connect returns a client that has logged in.
func (f *connectionFlags) connect(ctx context.Context, clientID string, more ...kgo.Opt) (*kgo.Client, error) {
	if f.invalid != nil {
		return nil, usageError{f.invalid}
	}
	options, err := f.properties.Options(ctx, f.protocol)
	if err != nil && f.profile != nil && !f.hasFlagsBesideProfile() {
		err = fmt.Errorf("%w (profile %s: change it with 'korvet profile set %[2]s')", err, f.profile.Name)
	}
	if err != nil {
		return nil, usageError{err}
	}
	client, err := openClient(ctx, f.bootstrap, clientID, append(options, more...)...)
	if hint := f.properties.LoginHint(); hint != "" && errors.Is(err, kerr.SaslAuthenticationFailed) {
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

// withOptionalTimeout is context.WithTimeout for a --timeout of which 0 means no limit.
func withOptionalTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout <= 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, timeout)
}

// withClient connects and calls use, both within the timeout.
func (f *connectionFlags) withClient(
	ctx context.Context, clientID string, timeout time.Duration, use func(context.Context, *kgo.Client) error,
) error {
	if timeout <= 0 {
		return errNoTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	client, err := f.connect(ctx, clientID)
	if err != nil {
		return err
	}
	defer client.Close()
	return use(ctx, client)
}

var errNoTimeout = usageError{errors.New("--timeout must be greater than 0")}

// applySecurityFlags overrides the properties with the TLS and SASL flags, and sets the protocol.
func (f *connectionFlags) applySecurityFlags(tlsGiven bool) (err error) {
	f.protocol, err = f.properties.Protocol()
	if err != nil {
		return err
	}
	fromProfile := f.profile != nil && f.commandConfig == ""
	overridesProfile := tlsGiven && fromProfile
	if f.tls || overridesProfile {
		f.protocol.TLS = f.tls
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
			f.properties.ClearFor(flag.property, value)
		}
		f.properties[flag.property] = value
		if flag.property == clientconfig.Keytab || flag.property == clientconfig.Principal {
			f.properties["sasl.mechanism"] = security.GSSAPIMechanism
		}
		f.protocol.TLS = f.protocol.TLS || strings.HasPrefix(flag.name, "tls-")
		f.protocol.SASL = f.protocol.SASL || strings.HasPrefix(flag.name, "sasl-")
	}
	return nil
}
