package connection

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/cli/clientconfig"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/units"
)

// openClient connects to the first broker in a list of host:port that responds.
func openClient(ctx context.Context, bootstrap, id string, more ...kgo.Opt) (*kgo.Client, error) {
	seeds := kgo.SeedBrokers(reachableSeeds(ctx, bootstrap)...)
	options := append(kafkaadmin.LargeFrames(), seeds, kgo.ClientID(id), kgo.RequestRetries(3))
	client, err := kgo.NewClient(append(options, more...)...)
	if err != nil {
		return nil, usage.Errorf("--bootstrap-server %s: %w", bootstrap, err)
	}
	if err := client.Ping(ctx); err != nil {
		client.Close()
		return nil, connectError(bootstrap, err)
	}
	return client, nil
}

// CheckBrokers refuses a list of brokers that no client could use.
func CheckBrokers(list string) error {
	if seeds := SeedBrokers(list); len(seeds) == 0 || strings.Contains(list, "@") ||
		kgo.ValidateOpts(kgo.SeedBrokers(seeds...)) != nil {
		return errors.New("--bootstrap-server must be a list of host:port")
	}
	return nil
}

func connectError(bootstrap string, err error) error {
	switch {
	case errors.Is(err, context.Canceled):
		return fmt.Errorf("interrupted while connecting to %s: %w", bootstrap, err)
	case errors.Is(err, kerr.SaslAuthenticationFailed), errors.Is(err, kerr.UnsupportedSaslMechanism),
		errors.As(err, new(clientconfig.CredentialsError)):
		return fmt.Errorf("log in to %s: %w", bootstrap, err)
	case errors.Is(err, kerr.IllegalSaslState):
		return fmt.Errorf("the listener on %s does not use SASL, so connect without a login: %w", bootstrap, err)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("cannot verify the certificate of %s (check the host name and --tls-ca-file): %w",
			bootstrap, err)
	case errors.Is(err, io.EOF):
		return fmt.Errorf("no broker answers on %s: %w", bootstrap, err)
	}
	return UnreachableError{fmt.Errorf("no broker answers on %s: %w", bootstrap, err)}
}

// SeedBrokers splits a list of brokers. Like Kafka's tools it ignores spaces and listener names
// (PLAINTEXT://host:port).
func SeedBrokers(list string) []string {
	seeds := units.SplitList(list)
	for i, seed := range seeds {
		seeds[i] = location.WithoutScheme(seed)
	}
	return seeds
}

// shareBroker reports whether two lists of brokers have an address in common.
func shareBroker(a, b string) bool {
	return slices.ContainsFunc(SeedBrokers(a), func(seed string) bool {
		return slices.ContainsFunc(SeedBrokers(b), func(other string) bool { return canonical(seed) == canonical(other) })
	})
}

// canonical returns one spelling of a broker's address.
func canonical(seed string) string {
	_, port, _ := net.SplitHostPort(seed) // It may have none.
	return net.JoinHostPort(canonicalHost(seed), cmp.Or(port, "9092"))
}

func canonicalHost(address string) string {
	if host := location.HostOf(strings.ToLower(address)); host != "127.0.0.1" && host != "::1" {
		return host
	}
	return "localhost"
}

// UnreachableError is a failure to connect to any of the bootstrap brokers.
type UnreachableError struct{ error }

func (e UnreachableError) Unwrap() error { return e.error }
