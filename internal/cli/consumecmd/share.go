package consumecmd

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

func (f *consumeFlags) validateShare() error {
	switch {
	case !f.share:
	case f.group == "":
		return errors.New("--share needs --group")
	case f.offset+f.fromTime != "":
		return errors.New("--offset and --from-time cannot be combined with --share; " +
			"set the start with 'korvet groups create --share' or 'korvet groups alter'")
	case f.query.Uncommitted:
		return errors.New("--read-uncommitted cannot be combined with --share, " +
			"which follows the group's share.isolation.level")
	}
	return nil
}

// readShare prints records as a member of a share group, and accepts each after it was written.
func (f *consumeFlags) readShare(
	ctx context.Context, admin *kgo.Client, out *recordPrinter, outage *outageWarning,
) error {
	if err := f.checkTopics(ctx, admin); err != nil {
		return err
	}
	if err := f.prepareShare(ctx, admin); err != nil {
		return err
	}
	var failed sync.Once
	member, err := f.broker.Connect(ctx, "korvet-consume", kgo.ShareGroup(f.group), kgo.ConsumeTopics(f.topics...),
		kgo.ShareMaxRecords(int32(min(cmp.Or(f.limit, maxShareRecords), maxShareRecords))), kgo.ShareMaxRecordsStrict(),
		kgo.FetchMaxWait(groupPollWait), kgo.WithHooks(outage),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if err := results.Error(); err != nil {
				failed.Do(func() {
					outage.warn(fmt.Sprintf("group %s may get printed records again, because an acknowledgement "+
						"failed: %v", kafkaadmin.Name(f.group), err))
				})
			}
		}))
	if err != nil {
		return err
	}
	defer member.Close()
	for f.limit == 0 || out.printed.Load() < f.limit {
		records, err := f.poll(ctx, member, max(0, f.limit-out.printed.Load()), outage.warn)
		if err == nil {
			err = printAndAccept(ctx, member, records, out)
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if len(records) == 0 && f.exitAtEnd {
			if behind, err := f.shareIsBehind(ctx, admin); err != nil || !behind {
				return err
			}
		}
	}
	return nil
}

// prepareShare starts an empty group at the beginning of the topics that are new to it, as a consumer group does,
// unless it has its own share.auto.offset.reset.
func (f *consumeFlags) prepareShare(ctx context.Context, client *kgo.Client) error {
	admin := kadm.NewClient(client)
	found, err := groups.Describe(ctx, client, []string{f.group})
	switch {
	case errors.Is(err, kerr.GroupIDNotFound):
	case err != nil:
		return err
	case found[0].Type != groups.Share:
		return fmt.Errorf("group %s is not a share group: leave out --share", kafkaadmin.Name(f.group))
	}
	starts, err := groups.ShareStarts(ctx, admin, f.group)
	if err != nil {
		return kafkaadmin.GroupError("read offsets of", f.group, err, "")
	}
	reset := groups.ResetOptions{Strategy: groups.ToEarliest, Execute: true, Share: true}
	for _, topic := range f.topics {
		if starts[topic] == nil {
			reset.Selections = append(reset.Selections, kafkaadmin.Selection{Topic: topic})
		}
	}
	if len(reset.Selections) == 0 || hasOwnReset(ctx, client, f.group) {
		return nil
	}
	if _, err = groups.Reset(ctx, client, []string{f.group}, reset); err != nil {
		if found, _ := groups.Describe(ctx, client, []string{f.group}); len(found) > 0 && len(found[0].Members) > 0 {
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
func printAndAccept(ctx context.Context, member *kgo.Client, records []*kgo.Record, out *recordPrinter) (err error) {
	if len(records) == 0 {
		return nil
	}
	for i := 0; i < len(records) && err == nil; i++ {
		err = out.print(ctx, records[i])
	}
	status := kgo.AckAccept
	if err = cmp.Or(err, out.buffer.Flush()); err != nil {
		status = kgo.AckRelease
	}
	member.MarkAcks(status, records...)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commitTimeout)
	defer cancel()
	return cmp.Or(err, member.FlushAcks(ctx))
}

// shareIsBehind reports whether the group has unfinished records, which include those that other members hold.
func (f *consumeFlags) shareIsBehind(ctx context.Context, client *kgo.Client) (bool, error) {
	described, err := kadm.NewClient(client).DescribeShareGroupOffsets(ctx, f.group)
	if err = cmp.Or(err, described[f.group].Err); err != nil {
		return false, kafkaadmin.GroupError("read offsets of", f.group, err, "")
	}
	offsets := described[f.group].Offsets
	return slices.ContainsFunc(f.topics, func(topic string) bool {
		for _, o := range offsets[topic] {
			if o.Lag != 0 {
				return true
			}
		}
		return len(offsets[topic]) == 0
	}), nil
}
