package metadata

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"
)

// lastIDField of korvet:topics holds the highest topic id that Redis has issued.
const lastIDField = ":last"

// forgotten returns the topics whose creation a rewound Redis has lost, in the order of their ids. Ids rise with time, so
// these are above Redis's last id, whereas a deleted topic is not. Tiered topics are left out: they are restored together
// with their tables, from the object store.
func (s *topicSnapshot) forgotten(lastID string) (topics []*Topic) {
	last, _ := uuid.Parse(lastID) // nil if Redis has issued none
	for _, t := range s.all {
		if !t.Config.RemoteStorage && bytes.Compare(t.ID[:], last[:]) > 0 {
			topics = append(topics, t)
		}
	}
	slices.SortFunc(topics, func(a, b *Topic) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	return topics
}

// storeAgain writes forgotten topics back to Redis, even if it is full. Their leaders then repair the logs or report the
// loss. Otherwise a client would create an empty topic in their place, and nobody would notice.
//
// Each write raises Redis's last id. In the order of the ids, the topics that remain after a failure are still above it.
func (c *topicCache) storeAgain(ctx context.Context, topics []*Topic) error {
	installation, err := c.readInstallation(ctx)
	if err != nil {
		return err
	}

	for _, t := range topics {
		gone, err := c.isGone(ctx, t, installation)
		if err != nil {
			return err
		}
		if gone {
			continue
		}

		encoded, err := encodeTopic(t)
		if err != nil {
			return err
		}
		revision, err := c.conn.newRevision()
		if err != nil {
			return err
		}

		reply, err := c.conn.run(ctx, c.conn.scripts.topicRestore, c.conn.keys.topics(), t.Name, t.ID.String(), encoded, revision)
		if err != nil {
			return fmt.Errorf("store topic %s again: %w", t.Name, err)
		}

		if text(reply, 0) == "OK" {
			c.conn.log.Warn("redis went back in time: a topic was stored again from memory", "topic", t.Name, "id", t.ID)
		} else if other, err := c.decode(t.Name, text(reply, 1)); err == nil && other.ID != t.ID {
			c.conn.log.Warn("redis went back in time: it has another topic of this name",
				"topic", t.Name, "id", t.ID, "id_in_redis", other.ID)
		}
	}
	return nil
}

func (c *topicCache) readInstallation(ctx context.Context) (Installation, error) {
	ctx, cancel := context.WithTimeout(ctx, c.conn.timeout)
	defer cancel()
	return ReadInstallation(ctx, c.conn.redis, string(c.conn.keys))
}

// isGone reports whether a topic that looks forgotten must stay away. Redis may have been emptied, which begins a new
// generation. In a Redis Cluster, another shard may still know of the topic's deletion.
func (c *topicCache) isGone(ctx context.Context, t *Topic, i Installation) (bool, error) {
	emptied := i.Incomplete() || i.Generation == "" || t.CreatedMs < i.Began().UnixMilli()
	if emptied || i.Recovering {
		return true, nil
	}

	deletions := &Deletions{conn: c.conn}
	if pending, err := deletions.isPending(ctx, t.ID); pending || err != nil {
		return pending, err
	}
	return deletions.isRecorded(ctx, t.ID)
}
