package loader

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/keyroute"
	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// keySearchTimeout bounds the wait before the first record with a key is sent to a compacted topic.
const keySearchTimeout = 10 * time.Second

// keyPlacer chooses the partitions of records for a compacted topic. The zero value changes nothing.
type keyPlacer struct {
	options keyroute.Options
	// client is not the producer's, whose batches and counts hold only the records of the input. It is nil if the user
	// may not read the topic's settings.
	client  *kgo.Client
	timeout time.Duration    // for an acknowledgement
	router  *keyroute.Router // nil before the first record with a key
}

// openKeyPlacer returns a placer that works until ctx ends.
func (o *Options) openKeyPlacer(ctx context.Context, p *producer) (k keyPlacer, _ error) {
	policy, isKnown := p.destination["cleanup.policy"]
	if o.Input.HasPartition || (isKnown && !strings.Contains(policy, "compact")) {
		return k, nil
	}

	topic, err := kafkaadmin.DescribeTopic(ctx, p.client, p.topic)
	if err != nil {
		if isKnown && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			o.Input.warnOnce("unread keys", "cannot find the partitions of the topic's keys: "+err.Error())
		}
		return k, nil // Sending creates the topic, or reports the failure.
	}

	k.timeout = o.Timeout
	k.options = keyroute.Options{
		Topic: p.topic, Partitions: len(topic.Leaders), Timeout: keySearchTimeout, Warn: o.Input.warnOnce,
	}
	if !isKnown || k.options.Partitions < 2 {
		return k, nil
	}

	k.client, err = o.Broker.Connect(ctx, "korvet-produce", messages.Partitioner(), kgo.ProducerLinger(0))
	if err == nil {
		context.AfterFunc(ctx, k.client.Close)
	}
	return k, err
}

// place sets a record's partition. If a tombstone is needed in further partitions, it stores those copies first, so
// that the key is gone once the record itself is acknowledged.
func (k *keyPlacer) place(ctx context.Context, r *kgo.Record) error {
	if k.options.Partitions < 2 || r.Key == nil {
		return nil
	}
	if k.client == nil {
		k.warnOfUnknownPolicy(r)
		return nil
	}
	if k.router == nil {
		k.router = keyroute.New(ctx, k.client, k.options)
	}

	for _, tombstone := range k.router.Route(r) {
		sending, cancel := wait.WithOptionalTimeout(ctx, k.timeout)
		err := messages.Send(sending, k.client, tombstone)
		cancel()
		if err != nil {
			return fmt.Errorf("delete the key %.60q from all its partitions: %w", r.Key, err)
		}
	}
	return nil
}

func (k *keyPlacer) warnOfUnknownPolicy(r *kgo.Record) {
	k.options.Warn("unread keys", fmt.Sprintf("cannot read the topic's settings, so keys such as %.60q are not looked "+
		"up. If it is compacted, a record may miss its key in another partition; --partition -1 accepts that", r.Key))
}
