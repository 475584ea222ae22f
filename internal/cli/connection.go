package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/cli/clientconfig"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/secretfile"
)

// connectionFlags say where a cluster is and how to log in to it.
type connectionFlags struct {
	bootstrap     string
	commandConfig string
	tls           bool
	prefix        string                     // of the flags' names
	values        [len(securityFlags)]string // by index of securityFlags
}

// securityFlags each override one property of --command-config. Secrets come from files, because other users can see a
// command line.
var securityFlags = [...]struct {
	name, property, usage string
	resolve               func(string) (string, error) // nil: the flag's value is the property's
}{
	{"tls-ca-file", "ssl.ca.location", "PEM `file` of the authorities to trust instead of the system's; implies TLS", nil},
	{"tls-cert-file", "ssl.certificate.location", "PEM `file` of the client certificate; implies TLS", nil},
	{"tls-key-file", "ssl.key.location", "PEM `file` of the client certificate's key", nil},
	{"tls-key-password-file", "ssl.key.password", "`file` with the password of an encrypted key", secretfile.ReadText},
	{"sasl-mechanism", "sasl.mechanism", "`name`: SCRAM-SHA-256 (the default), SCRAM-SHA-512, PLAIN or OAUTHBEARER", nil},
	{"sasl-username", "sasl.username", "`user` to log in as", nil},
	{"sasl-password-file", "sasl.password", "`file` with the user's password", secretfile.ReadText},
	{"sasl-token-file", clientconfig.TokenEndpoint, "`file` with an OAUTHBEARER token", func(path string) (string, error) { return "file:" + path, nil }},
}

func (f *connectionFlags) define(flags *pflag.FlagSet) {
	flags.StringVarP(&f.bootstrap, "bootstrap-server", "b", "localhost:9092", "comma-separated `host:port` list of brokers; overrides $"+config.BootstrapVariable)
	f.defineSecurity(flags, "", "")
}

// useBootstrapVariable makes the environment's address the default of a command's --bootstrap-server.
func (e *env) useBootstrapVariable(flags *pflag.FlagSet) error {
	flag, address := flags.Lookup("bootstrap-server"), variable(e.vars, config.BootstrapVariable)
	if flag == nil || flag.Changed || address == "" {
		return nil
	}
	return flag.Value.Set(address)
}

// defineSecurity adds the TLS and SASL flags, with a prefix for their names and one for their descriptions.
func (f *connectionFlags) defineSecurity(flags *pflag.FlagSet, prefix, usagePrefix string) {
	f.prefix = prefix
	flags.StringVar(&f.commandConfig, prefix+"command-config", "", usagePrefix+"Kafka client properties `file` with TLS and SASL settings")
	flags.BoolVar(&f.tls, prefix+"tls", false, usagePrefix+"connect with TLS")
	for i, flag := range securityFlags {
		flags.StringVar(&f.values[i], prefix+flag.name, "", usagePrefix+flag.usage)
	}
}

// hasSecurity reports whether any flag of defineSecurity is set.
func (f *connectionFlags) hasSecurity() bool {
	return *f != connectionFlags{bootstrap: f.bootstrap, prefix: f.prefix}
}

// connect returns a client that has logged in.
func (f *connectionFlags) connect(ctx context.Context, clientID string, more ...kgo.Opt) (*kgo.Client, error) {
	options, err := f.securityOptions(ctx)
	if err != nil {
		return nil, usageError{err}
	}
	return openClient(ctx, f.bootstrap, clientID, append(options, more...)...)
}

// withClient connects and calls use, both within the timeout.
func (f *connectionFlags) withClient(ctx context.Context, clientID string, timeout time.Duration, use func(context.Context, *kgo.Client) error) error {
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

func (f *connectionFlags) securityOptions(ctx context.Context) (_ []kgo.Opt, err error) {
	properties := clientconfig.Properties{}
	if f.commandConfig != "" {
		if properties, err = clientconfig.Load(f.commandConfig); err != nil {
			return nil, fmt.Errorf("--%scommand-config: %w", f.prefix, err)
		}
	}
	protocol, err := properties.Protocol()
	if err != nil {
		return nil, err
	}
	protocol.TLS = protocol.TLS || f.tls
	for i, flag := range securityFlags {
		value := f.values[i]
		if value == "" {
			continue
		}
		if flag.resolve != nil {
			if value, err = flag.resolve(value); err != nil {
				return nil, fmt.Errorf("--%s%s: %w", f.prefix, flag.name, err)
			}
		}
		properties[flag.property] = value
		protocol.TLS = protocol.TLS || strings.HasPrefix(flag.name, "tls-")
		protocol.SASL = protocol.SASL || strings.HasPrefix(flag.name, "sasl-")
	}
	return properties.Options(ctx, protocol)
}
