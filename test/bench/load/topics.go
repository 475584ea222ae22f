package load

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// CreateTopic creates a topic and waits until every partition has a leader. The broker decides how to treat unknown
// settings.
func (a Access) CreateTopic(
	ctx context.Context, address, topic string, partitions int32, replicas int16, settings map[string]*string,
) error {
	client, err := a.NewClient(address, kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		return fmt.Errorf("make admin client: %w", err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopic(ctx, partitions, replicas, settings, topic); err != nil {
		return fmt.Errorf("create topic %s: %w", topic, err)
	}
	return awaitLeaders(ctx, admin, topic, partitions)
}

// AwaitLeaders waits until every partition of a topic has a leader that responds.
func (a Access) AwaitLeaders(ctx context.Context, address, topic string, partitions int32) error {
	client, err := a.NewClient(address, kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		return fmt.Errorf("make admin client: %w", err)
	}
	defer client.Close()
	return awaitLeaders(ctx, kadm.NewClient(client), topic, partitions)
}

func awaitLeaders(ctx context.Context, admin *kadm.Client, topic string, partitions int32) error {
	for {
		ends, err := admin.ListEndOffsets(ctx, topic)
		if err == nil && ends.Error() == nil && len(ends[topic]) == int(partitions) {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for topic %s: %w", topic, ctx.Err())
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// DeleteTopic removes a topic, so that its data takes no space in later runs.
func (a Access) DeleteTopic(ctx context.Context, address, topic string) error {
	client, err := a.NewClient(address)
	if err != nil {
		return fmt.Errorf("make admin client: %w", err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).DeleteTopic(ctx, topic); err != nil {
		return fmt.Errorf("delete topic %s: %w", topic, err)
	}
	return nil
}

// FirstProduce retries a produce to an existing topic every few milliseconds, until a starting broker accepts it.
func (a Access) FirstProduce(ctx context.Context, address, topic string) error {
	soon := 2 * time.Millisecond
	client, err := a.NewClient(address,
		kgo.DefaultProduceTopic(topic),
		kgo.DisableIdempotentWrite(),
		kgo.ProducerLinger(0),
		kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return soon }),
		kgo.RequestRetries(1<<20),
		kgo.UnknownTopicRetries(-1),
	)
	if err != nil {
		return fmt.Errorf("make producer: %w", err)
	}
	defer client.Close()
	for {
		err := client.ProduceSync(ctx, kgo.StringRecord("first")).FirstErr()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("produce first record: %w", err)
		case <-time.After(soon):
		}
	}
}

// AlterTopic changes one setting of a topic.
func AlterTopic(ctx context.Context, address, topic, name, value string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		return fmt.Errorf("make admin client: %w", err)
	}
	defer client.Close()
	results, err := kadm.NewClient(client).AlterTopicConfigs(ctx,
		[]kadm.AlterConfig{{Op: kadm.SetConfig, Name: name, Value: &value}}, topic)
	for _, a := range results {
		if err == nil {
			err = a.Err
		}
	}
	if err != nil {
		return fmt.Errorf("set %s of topic %s: %w", name, topic, err)
	}
	return nil
}
