package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// openClient connects to the first broker of a list, host:port by commas, that answers.
func openClient(ctx context.Context, bootstrap, id string, more ...kgo.Opt) (*kgo.Client, error) {
	client, err := kgo.NewClient(append(more, kgo.SeedBrokers(seedBrokers(bootstrap)...), kgo.ClientID(id), kgo.RequestRetries(3))...)
	if err != nil {
		return nil, usageError{fmt.Errorf("--bootstrap-server %s: %w", bootstrap, err)}
	}
	if err := client.Ping(ctx); err != nil {
		client.Close()
		return nil, connectError(bootstrap, err)
	}
	return client, nil
}

func connectError(bootstrap string, err error) error {
	switch {
	case errors.Is(err, kerr.SaslAuthenticationFailed), errors.Is(err, kerr.UnsupportedSaslMechanism):
		return fmt.Errorf("log in to %s: %w", bootstrap, err)
	case errors.Is(err, kerr.IllegalSaslState):
		return fmt.Errorf("the listener on %s does not use SASL: %w", bootstrap, err)
	case errors.Is(err, io.EOF):
		return fmt.Errorf("no broker answers on %s (check --command-config and the --tls and --sasl flags): %w", bootstrap, err)
	}
	return fmt.Errorf("no broker answers on %s: %w", bootstrap, err)
}

// seedBrokers splits a list of brokers. Like Kafka's tools it ignores spaces and listener names (PLAINTEXT://host:port).
func seedBrokers(list string) []string {
	seeds := strings.Fields(strings.ReplaceAll(list, ",", " "))
	for i, seed := range seeds {
		if _, address, ok := strings.Cut(seed, "://"); ok && !strings.Contains(address, "@") {
			seeds[i] = strings.TrimSuffix(address, "/")
		}
	}
	return seeds
}
