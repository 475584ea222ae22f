// Package clientconfig turns the security properties of Kafka's Java client and of librdkafka into franz-go options.
package clientconfig

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/magiconair/properties"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/cli/mskiam"
	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/secretfile"
	"github.com/korvet-io/korvet/internal/config/units"
)

// Properties are a client's settings. Only the brokers' address and those that concern security are used.
type Properties map[string]string

// Load reads a Java properties file.
func Load(path string) (Properties, error) {
	data, err := secretfile.Read(path)
	if err != nil {
		return nil, err
	}
	p, err := parse(data)
	if err != nil {
		return nil, fmt.Errorf("parse %s: %w", path, err)
	}

	p.exposeKeytabPath()
	p.resolvePaths()
	return p, nil
}

// resolvePaths replaces each path with the one that it means. An invalid one stays, and fails only if it is used, since
// the file may also serve other programs.
func (p Properties) resolvePaths() {
	for name, value := range p {
		prefix := ""
		switch {
		case name == TokenEndpoint && strings.HasPrefix(value, "file:"):
			prefix = "file:"
			if location.Exists(value[len(prefix):]) {
				continue
			}
		case !IsPath(name):
			continue
		}

		if path, err := location.Path(value); err == nil {
			p[name] = prefix + path
		}
	}
}

// IsPath reports whether a property always names a file.
func IsPath(name string) bool { return strings.HasSuffix(name, ".location") || name == Keytab }

func parse(data []byte) (Properties, error) {
	loader := properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}
	if !utf8.Valid(data) {
		loader.Encoding = properties.ISO_8859_1
	}
	parsed, err := loader.LoadBytes(bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n")))
	if err != nil {
		return nil, err
	}
	p := Properties{}
	for _, name := range parsed.Keys() {
		p[units.Trim(name)] = units.Trim(parsed.GetString(name, ""))
	}
	return p, nil
}

// Encode returns the text of a properties file. It refuses a value that Load would change.
func (p Properties) Encode() (text []byte, err error) {
	escapes := strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`)
	for _, name := range slices.Sorted(maps.Keys(p)) {
		line := fmt.Appendf(nil, "%s=%s\n", name, escapes.Replace(p[name]))
		if again, err := parse(line); err != nil || again[name] != p[name] {
			return nil, fmt.Errorf("%s cannot be saved: it has spaces around it, or is not in UTF-8", name)
		}
		text = append(text, line...)
	}
	return text, nil
}

// RegistryURL is the property that names the schema registry.
const RegistryURL = "schema.registry.url"

// Bootstrap returns the brokers that the properties name, or "". It fails if they seem to name some under a misspelt
// key, because a command would then go to another cluster.
func (p Properties) Bootstrap() (string, error) {
	if brokers := cmp.Or(p["bootstrap.servers"], p["metadata.broker.list"]); brokers != "" {
		return strings.Trim(brokers, `"'`), nil
	}
	for _, name := range slices.Sorted(maps.Keys(p)) {
		if misspeltBootstrap.MatchString(name) && p[name] != "" {
			return "", fmt.Errorf("%q is not a client property: name the brokers in bootstrap.servers", name)
		}
	}
	return "", nil
}

var misspeltBootstrap = regexp.MustCompile(`(?i)boo?t?strap.?server`)

// Unused returns a security property that has no effect with a protocol, or "".
func (p Properties) Unused(protocol Protocol) string {
	for _, name := range []string{"sasl.jaas.config", "sasl.username", TokenEndpoint, Keytab} {
		if p[name] != "" && !protocol.SASL {
			return name
		}
	}
	for _, name := range []string{"ssl.truststore.location", "ssl.ca.location", "ssl.keystore.location"} {
		if p[name] != "" && !protocol.TLS {
			return name
		}
	}
	return ""
}

// Protocol holds the security layers of a connection.
type Protocol struct{ TLS, SASL bool }

// String returns the value of security.protocol.
func (p Protocol) String() string {
	name := "PLAINTEXT"
	if p.TLS {
		name = "SSL"
	}
	if p.SASL {
		return "SASL_" + name
	}
	return name
}

// Protocol parses security.protocol.
func (p Properties) Protocol() (Protocol, error) {
	switch name := strings.ToUpper(p["security.protocol"]); name {
	case "", "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL":
		return Protocol{TLS: strings.HasSuffix(name, "SSL"), SASL: strings.HasPrefix(name, "SASL")}, nil
	default:
		return Protocol{}, fmt.Errorf("security.protocol is %q: want PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", name)
	}
}

// Options returns the client options for a protocol. ctx bounds requests to an OAuth provider.
func (p Properties) Options(ctx context.Context, protocol Protocol) ([]kgo.Opt, error) {
	var options []kgo.Opt
	if protocol.TLS {
		config, err := p.tlsConfig()
		if err != nil {
			return nil, err
		}
		options = append(options, kgo.DialTLSConfig(config))
	}
	if protocol.SASL {
		mechanism, err := p.mechanism(ctx)
		if err != nil {
			return nil, err
		}
		if mechanism.Name() == mskiam.Name && !protocol.TLS { // Whoever reads a signed login can use it for 15 minutes.
			return nil, fmt.Errorf("%s needs TLS: set security.protocol=SASL_SSL, or add --tls", mskiam.Name)
		}
		options = append(options, kgo.SASL(mechanism))
	}
	return options, nil
}
