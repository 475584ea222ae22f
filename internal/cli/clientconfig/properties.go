// Package clientconfig turns the security properties of Kafka's Java client and of librdkafka into franz-go options.
package clientconfig

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/magiconair/properties"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/config/secretfile"
)

// Properties are a client's settings. Those that do not concern security are ignored.
type Properties map[string]string

// Load reads a Java properties file.
func Load(path string) (Properties, error) {
	data, err := secretfile.Read(path)
	if err != nil {
		return nil, err
	}
	loader := properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}
	if !utf8.Valid(data) {
		loader.Encoding = properties.ISO_8859_1
	}
	parsed, err := loader.LoadBytes(bytes.ReplaceAll(bytes.TrimPrefix(data, []byte("\ufeff")), []byte("\r\n"), []byte("\n")))
	if err != nil {
		return nil, fmt.Errorf("parse %s: %w", path, err)
	}
	p := Properties{}
	for name, value := range parsed.Map() {
		p[name] = strings.TrimSpace(value)
	}
	return p, nil
}

// Protocol tells which security layers a connection uses.
type Protocol struct{ TLS, SASL bool }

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
		options = append(options, kgo.SASL(mechanism))
	}
	return options, nil
}
