package cli

import (
	"context"
	"fmt"
	"strings"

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
		return nil, fmt.Errorf("no broker answers on %s: %w", bootstrap, err)
	}
	return client, nil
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
