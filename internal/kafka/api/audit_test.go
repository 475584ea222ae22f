package api

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/audit/audittest"
)

func TestEveryRouteIsAuditedOrKnownToNeedNoEntry(t *testing.T) {
	exempt := strings.Fields(strings.Join([]string{
		// They only read. Metadata records the topics that it creates.
		`Fetch ListOffsets Metadata OffsetFetch FindCoordinator DescribeGroups ListGroups ApiVersions OffsetForLeaderEpoch
		DescribeAcls DescribeConfigs DescribeLogDirs DescribeDelegationToken ListPartitionReassignments DescribeClientQuotas
		DescribeUserScramCredentials DescribeQuorum DescribeCluster DescribeProducers DescribeTransactions ListTransactions
		ConsumerGroupDescribe GetTelemetrySubscriptions ListConfigResources DescribeTopicPartitions ShareGroupDescribe
		StreamsGroupDescribe DescribeShareGroupOffsets`,
		// They are an application's own work. StreamsGroupHeartbeat records the topics that it creates.
		`Produce JoinGroup Heartbeat SyncGroup InitProducerId AddPartitionsToTxn AddOffsetsToTxn EndTxn TxnOffsetCommit
		ConsumerGroupHeartbeat ShareGroupHeartbeat ShareFetch ShareAcknowledge StreamsGroupHeartbeat PushTelemetry
		SaslHandshake SaslAuthenticate`,
		// They change nothing in korvet, which accepts at most the present state.
		`AlterReplicaLogDirs CreateDelegationToken RenewDelegationToken ExpireDelegationToken ElectLeaders
		AlterPartitionReassignments UnregisterBroker AddRaftVoter RemoveRaftVoter`,
	}, " "))

	for _, r := range declaredRoutes() {
		if isAudited := r.changes != nil; isAudited == slices.Contains(exempt, r.name) {
			t.Errorf("%s must either have changes, or be listed here", r.name)
		}
	}
}

func newAuditedBroker(t *testing.T) (*broker, *audittest.Recorder) {
	b := newBroker(t, nil)
	log := audittest.New(t, b.deps.Now)
	b.deps.Audit = log.Log
	b.rebuild()
	b.conn.Caller.Principal = security.User("ann")
	return b, log
}

func TestEachTopicOfARequestGetsAnEntryWithItsOutcome(t *testing.T) {
	b, log := newAuditedBroker(t)
	topic := func(name, setting, value string) kmsg.CreateTopicsRequestTopic {
		return kmsg.CreateTopicsRequestTopic{
			Topic: name, NumPartitions: 2, ReplicationFactor: 1,
			Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: setting, Value: &value}},
		}
	}
	create := &kmsg.CreateTopicsRequest{
		ValidateOnly: true,
		Topics:       []kmsg.CreateTopicsRequestTopic{topic("a", "retention.ms", "5000"), topic("b", "sasl.jaas.config", "hunter2")},
	}
	do[kmsg.Response](b, create, 7)
	log.Expect()

	create.ValidateOnly = false
	do[kmsg.Response](b, create, 7)
	log.Expect("ann CreateTopics: create topic a: ok client_id=c partitions=2 retention.ms=5000",
		"ann CreateTopics: create topic b: failed INVALID_CONFIG client_id=c settings=sasl.jaas.config")

	do[kmsg.Response](b, &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "a", Count: 3}}}, 3)
	log.Expect("ann CreatePartitions: add-partitions topic a: ok client_id=c partitions=3")

	do[kmsg.Response](b, &kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{
		{Topic: new("a")}, {Topic: new("new")},
	}}, 12)
	log.Expect("ann Metadata: create topic new: ok client_id=c partitions=1 storage.compression.type=none")
}

func TestTopicThatIsDeletedByItsIDIsNamed(t *testing.T) {
	b, log := newAuditedBroker(t)
	b.conn.Caller.Route = "DELETE /topics"
	id := b.create("a", 1, nil).ID
	do[kmsg.Response](b, &kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: id}, {Topic: new("b")}}}, 6)
	log.Expect("ann DELETE /topics: delete topic a: ok client_id=c topic_id="+id.String(),
		"ann DELETE /topics: delete topic b: failed UNKNOWN_TOPIC_OR_PARTITION client_id=c")
}

func TestChangedSettingsAreAudited(t *testing.T) {
	b, log := newAuditedBroker(t)
	do[kmsg.Response](b, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "retention.ms", Op: kmsg.IncrementalAlterConfigOpDelete}, {Name: "retention.bytes", Value: new("9000")},
		},
	}}}, 1)
	do[kmsg.Response](b, &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1",
		Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "ssl.keystore.key", Value: new("hunter2")}},
	}}}, 2)

	log.Expect("ann IncrementalAlterConfigs: alter-settings topic t: ok client_id=c retention.bytes=9000 retention.ms=(default)",
		"ann AlterConfigs: replace-settings broker 1: failed INVALID_REQUEST client_id=c settings=ssl.keystore.key")
}

func TestOnlyAnAdministratorsRemovalOfMembersIsAudited(t *testing.T) {
	b, log := newAuditedBroker(t)
	do[kmsg.Response](b, &kmsg.LeaveGroupRequest{Group: "g", Members: []kmsg.LeaveGroupRequestMember{
		{MemberID: "leaves", Reason: new("the consumer is being closed")},
		{InstanceID: new("static")},
		{MemberID: "dynamic", Reason: new("member was removed by an admin")},
	}}, 5)
	log.Expect("ann LeaveGroup: remove-member group g: ok client_id=c member=static",
		"ann LeaveGroup: remove-member group g: ok client_id=c member=dynamic")
}

func TestRoutineCommitsDoNotFloodTheAuditLog(t *testing.T) {
	b, log := newAuditedBroker(t)
	commit := func(generation int32, offset int64) {
		b.now.Add((5 * time.Second).Milliseconds())
		do[kmsg.Response](b, &kmsg.OffsetCommitRequest{Group: "g", Generation: generation, Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}},
		}}, 8)
	}
	const entry = "ann OffsetCommit: set-offsets group g: ok client_id=c offsets=0:"

	commit(4, 0) // a member's
	log.Expect()

	for offset := range int64(1000) {
		commit(-1, offset)
	}
	log.Expect(entry+"0 topic=t", entry+"1 topic=t", entry+"2 topic=t", entry+"722 topic=t")

	commit(-1, 7) // back
	commit(-1, 8)
	log.Expect(entry + "7 topic=t")

	b.conn.ID++
	commit(-1, 9)
	b.conn.ID--
	b.now.Add(seriesPause.Milliseconds())
	commit(-1, 10)
	log.Expect(entry+"9 topic=t", entry+"10 topic=t")
}
