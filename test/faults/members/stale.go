package members

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/test/faults/checker"
)

// staleOffset is above every offset that members commit, so an accepted stale commit is easy to detect.
const staleOffset = int64(1) << 40

// sendStaleCommits keeps sending commits that must be rejected: from a member's first generation, from an unknown
// member id, and from outside the group.
func (g *Group) sendStaleCommits(ctx context.Context) {
	client, err := kgo.NewClient(g.cfg.clientOptions()...)
	if err != nil {
		g.note(err.Error())
		return
	}
	defer client.Close()
	topic := g.topicID(ctx)
	settled := g.members[0].membership()
	identities := []checker.Membership{
		{Who: "old generation", MemberID: settled.MemberID, Generation: 1},
		{Who: "unknown member", MemberID: "stranger", Generation: settled.Generation},
		{Who: "no member", Generation: -1},
	}
	for i := 0; ctx.Err() == nil; i++ {
		identity := identities[i%len(identities)]
		c := checker.Commit{
			Who: identity.Who, Partition: int32(i % g.cfg.Partitions), Offset: staleOffset + int64(i), Sent: g.tick(),
			Stale: true,
		}
		if code, err := g.commitAs(ctx, client, topic, identity, c); err == nil && code == 0 {
			c.Outcome, c.AckedAt = checker.Acked, g.tick()
		}
		g.mu.Lock()
		g.run.Commits = append(g.run.Commits, c)
		g.mu.Unlock()
		select {
		case <-ctx.Done():
		case <-time.After(cmp.Or(g.cfg.Interval, poll)):
		}
	}
}

// commitAs sends one commit. The client does not retry it if it is rejected.
func (g *Group) commitAs(
	ctx context.Context, client *kgo.Client, topic kadm.TopicID, as checker.Membership, c checker.Commit,
) (int16, error) {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.MemberID, req.Generation = g.cfg.Group, as.MemberID, as.Generation
	partition := kmsg.NewOffsetCommitRequestTopicPartition()
	partition.Partition, partition.Offset = c.Partition, c.Offset
	one := kmsg.NewOffsetCommitRequestTopic()
	one.Topic, one.TopicID, one.Partitions = g.cfg.Topic, topic, append(one.Partitions, partition)
	req.Topics = append(req.Topics, one)
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return 0, err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			return p.ErrorCode, nil
		}
	}
	return kerr.UnknownServerError.Code, nil
}

// topicID requests the topic's id until it succeeds or ctx ends.
func (g *Group) topicID(ctx context.Context) kadm.TopicID {
	for ctx.Err() == nil {
		if topics, err := g.admin.ListTopics(ctx, g.cfg.Topic); err == nil && topics[g.cfg.Topic].Err == nil {
			return topics[g.cfg.Topic].ID
		}
	}
	return kadm.TopicID{}
}
