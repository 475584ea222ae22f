package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/groups"
	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
)

// maxShareRecords bounds the records that consume holds locked.
const maxShareRecords = 500

// readShare prints records as a member of a share group, and accepts each after it was written.
func (c *Consumer) readShare(ctx context.Context, admin *kgo.Client) error {
	if err := c.checkTopics(ctx, admin); err != nil {
		return err
	}
	if err := c.prepareShare(ctx, admin); err != nil {
		return err
	}
	var failed sync.Once
	member, err := c.Connect(ctx, kgo.ShareGroup(c.Group), kgo.ConsumeTopics(c.Topics...),
		kgo.ShareMaxRecords(int32(min(cmp.Or(c.Limit, maxShareRecords), maxShareRecords))), kgo.ShareMaxRecordsStrict(),
		kgo.FetchMaxWait(groupPollWait), kgo.WithHooks(&c.outage),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if err := results.Error(); err != nil {
				failed.Do(func() {
					c.Warn(fmt.Sprintf("group %s may get printed records again, because an acknowledgement "+
						"failed: %v", kafkaadmin.Name(c.Group), err))
				})
			}
		}))
	if err != nil {
		return err
	}
	defer member.Close()
	for c.Limit == 0 || c.Out.Printed() < c.Limit {
		records, err := c.poll(ctx, member, max(0, c.Limit-c.Out.Printed()))
		if err == nil {
			err = printAndAccept(ctx, member, records, c.Out)
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if len(records) == 0 && c.ExitAtEnd {
			if behind, err := c.shareIsBehind(ctx, admin); err != nil || !behind {
				return err
			}
		}
	}
	return nil
}

// prepareShare starts an empty group at the beginning of the topics that are new to it, as a consumer group does,
// unless it has its own share.auto.offset.reset.
func (c *Consumer) prepareShare(ctx context.Context, client *kgo.Client) error {
	admin := kadm.NewClient(client)
	found, err := groups.Describe(ctx, client, []string{c.Group})
	switch {
	case errors.Is(err, kerr.GroupIDNotFound):
	case err != nil:
		return err
	case found[0].Type != groups.Share:
		return fmt.Errorf("group %s is not a share group: leave out --share", kafkaadmin.Name(c.Group))
	}
	starts, err := groups.ShareStarts(ctx, admin, c.Group)
	if err != nil {
		return kafkaadmin.GroupError("read offsets of", c.Group, err, "")
	}
	reset := groups.ResetOptions{Strategy: groups.ToEarliest, Execute: true, Share: true}
	for _, topic := range c.Topics {
		if starts[topic] == nil {
			reset.Selections = append(reset.Selections, kafkaadmin.Selection{Topic: topic})
		}
	}
	if len(reset.Selections) == 0 || hasOwnReset(ctx, client, c.Group) {
		return nil
	}
	if _, err = groups.Reset(ctx, client, []string{c.Group}, reset); err != nil {
		if found, _ := groups.Describe(ctx, client, []string{c.Group}); len(found) > 0 && len(found[0].Members) > 0 {
			return nil // the group's setting decides
		}
	}
	return err
}

// hasOwnReset reports false too if the caller may not see the group's settings.
func hasOwnReset(ctx context.Context, client *kgo.Client, group string) bool {
	resp, err := (&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		ConfigNames: []string{"share.auto.offset.reset"},
	}}}).RequestWith(ctx, client)
	return err == nil && len(resp.Resources) > 0 && len(resp.Resources[0].Configs) > 0 &&
		resp.Resources[0].Configs[0].Source == kmsg.ConfigSourceGroupConfig
}

// printAndAccept releases the records if they cannot be written. It tells the broker even if ctx has ended.
func printAndAccept(ctx context.Context, member *kgo.Client, records []*kgo.Record, out Printer) (err error) {
	if len(records) == 0 {
		return nil
	}
	for i := 0; i < len(records) && err == nil; i++ {
		err = out.Print(ctx, records[i])
	}
	status := kgo.AckAccept
	if err = cmp.Or(err, out.Flush()); err != nil {
		status = kgo.AckRelease
	}
	member.MarkAcks(status, records...)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commitTimeout)
	defer cancel()
	return cmp.Or(err, member.FlushAcks(ctx))
}

// shareIsBehind reports whether the group has unfinished records, which include those that other members hold.
func (c *Consumer) shareIsBehind(ctx context.Context, client *kgo.Client) (bool, error) {
	described, err := kadm.NewClient(client).DescribeShareGroupOffsets(ctx, c.Group)
	if err = cmp.Or(err, described[c.Group].Err); err != nil {
		return false, kafkaadmin.GroupError("read offsets of", c.Group, err, "")
	}
	offsets := described[c.Group].Offsets
	return slices.ContainsFunc(c.Topics, func(topic string) bool {
		for _, o := range offsets[topic] {
			if o.Lag != 0 {
				return true
			}
		}
		return len(offsets[topic]) == 0
	}), nil
}
