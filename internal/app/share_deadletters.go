package app

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/kafka/api"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/mailbox"
	"github.com/korvet-io/korvet/internal/share"
	"github.com/korvet-io/korvet/internal/share/deadletter"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// deadLetterCallTimeout bounds an append on another broker.
const deadLetterCallTimeout = 10 * time.Second

func deadLetterMailboxPrefix(namespace string) string { return namespace + ":broker:deadletter:" }

type deadLetterRequest struct {
	Topic     uuid.UUID `json:"topic"`
	Partition int32     `json:"partition"`
	Batch     []byte    `json:"batch"`
}

type deadLetterResponse struct {
	Error   string `json:"error,omitempty"`
	Refused bool   `json:"refused,omitempty"`
}

// deadLetterRouter takes dead letters to the broker that leads their partition.
type deadLetterRouter struct {
	kafka      *kafkaRole
	store      *metadata.Store
	autoCreate bool
	peers      *mailbox.Mailbox[deadLetterRequest, deadLetterResponse]
}

func (r *deadLetterRouter) local() api.DeadLetterTopics {
	return r.kafka.handler.DeadLetterTopics(r.autoCreate)
}

func (r *deadLetterRouter) find(ctx context.Context, name string) (deadletter.Topic, error) {
	return r.local().Find(ctx, name)
}

func (r *deadLetterRouter) append(ctx context.Context, topic uuid.UUID, index int32, raw []byte) error {
	cluster := r.store.Cluster
	leader, ok := metadata.Leader(cluster.Nodes(), topic, index)
	switch {
	case !ok:
		return partition.ErrNotLeader
	case leader == cluster.Self().ID:
		return r.local().Append(ctx, topic, index, raw)
	}
	resp, err := r.peers.Call(ctx, leader, deadLetterCallTimeout, deadLetterRequest{topic, index, raw})
	switch {
	case err != nil || resp.Error == "":
		return err
	case resp.Refused:
		return fmt.Errorf("%w%s", deadletter.ErrRefused, strings.TrimPrefix(resp.Error, deadletter.ErrRefused.Error()))
	}
	return fmt.Errorf("broker %d: %s", leader, resp.Error)
}

// run reads the mailbox until ctx ends. It starts once there are several brokers and a group has a dead-letter topic.
func (r *deadLetterRouter) run(ctx context.Context) {
	for tick := time.Tick(250 * time.Millisecond); !r.needed(); {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
	r.peers.Serve(ctx, func(ctx context.Context, q deadLetterRequest) (resp deadLetterResponse) {
		if err := r.local().Append(ctx, q.Topic, q.Partition, q.Batch); err != nil {
			resp = deadLetterResponse{err.Error(), errors.Is(err, deadletter.ErrRefused)}
		}
		return resp
	})
}

func (r *deadLetterRouter) needed() bool {
	store := r.store
	return len(store.Cluster.Nodes()) > 1 &&
		slices.ContainsFunc(store.Configs.Configured(metadata.GroupConfigs), func(name string) bool {
			return store.Configs.Config(metadata.GroupConfigs, name)[share.DeadLetterSetting] != ""
		})
}
