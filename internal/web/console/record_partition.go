package console

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/keyroute"
	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/metadata"
)

// keySearchTimeout leaves most of requestTimeout for writing.
const keySearchTimeout = 5 * time.Second

// placeByKey gives a record without a partition the one that has its key, if the topic is compacted. It also writes a
// tombstone to the key's further partitions. The search has the caller's rights.
func (q *request) placeByKey(t *metadata.Topic, r *kgo.Record) (warnings []string, _ error) {
	canMissKey := t.Config.Compact && t.Partitions > 1 && r.Key != nil
	if !canMissKey || r.Partition != messages.AnyPartition {
		return nil, nil
	}

	router := keyroute.New(q.ctx, q.kafka, keyroute.Options{
		Topic: t.Name, Partitions: int(t.Partitions), Timeout: keySearchTimeout, OnlyKey: r.Key,
		Warn: func(_, text string) { warnings = append(warnings, text) },
	})
	for _, tombstone := range router.Route(r) {
		if err := messages.Send(q.ctx, q.kafka, tombstone); err != nil {
			return nil, explainRefusal(t, err)
		}
		warnings = append(warnings, fmt.Sprintf("the key was also deleted from partition %d", tombstone.Partition))
	}
	return warnings, nil
}
