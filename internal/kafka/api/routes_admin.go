package api

import "github.com/korvet-io/korvet/internal/security/acl"

// adminRoutes are the keys that tools ask with, and those of what this broker does not have: they get Kafka's error for it
// instead of a closed connection.
func adminRoutes() []route {
	return []route{
		{key: 17, min: 0, max: 1, name: "SaslHandshake", serve: inline((*API).saslHandshake), needs: needs{public: true}},
		{key: 27, min: 1, max: 2, name: "WriteTxnMarkers", serve: inline((*API).writeTxnMarkers), needs: admin(acl.ClusterAction, acl.Alter)},
		{key: 29, min: 1, max: 3, name: "DescribeAcls", serve: inline((*API).describeACLs), needs: admin(acl.Describe)},
		{key: 30, min: 1, max: 3, name: "CreateAcls", serve: inline((*API).createACLs), needs: admin(acl.Alter)},
		{key: 31, min: 1, max: 3, name: "DeleteAcls", serve: inline((*API).deleteACLs), needs: admin(acl.Alter)},
		{key: 34, min: 1, max: 2, name: "AlterReplicaLogDirs", serve: inline((*API).alterReplicaLogDirs), needs: admin(acl.Alter)},
		{key: 36, min: 0, max: 2, name: "SaslAuthenticate", serve: inline((*API).saslAuthenticate), needs: needs{public: true}},
		{key: 38, min: 1, max: 3, name: "CreateDelegationToken", serve: inline((*API).createDelegationToken), needs: needs{public: true}},
		{key: 39, min: 1, max: 2, name: "RenewDelegationToken", serve: inline((*API).renewDelegationToken), needs: needs{public: true}},
		{key: 40, min: 1, max: 2, name: "ExpireDelegationToken", serve: inline((*API).expireDelegationToken), needs: needs{public: true}},
		{key: 41, min: 1, max: 3, name: "DescribeDelegationToken", serve: inline((*API).describeDelegationToken), needs: needs{public: true}},
		{key: 43, min: 0, max: 2, name: "ElectLeaders", serve: inline((*API).electLeaders), needs: admin(acl.Alter)},
		{key: 45, min: 0, max: 1, name: "AlterPartitionReassignments", serve: inline((*API).alterPartitionReassignments), needs: admin(acl.Alter)},
		{key: 46, min: 0, max: 0, name: "ListPartitionReassignments", serve: inline((*API).listPartitionReassignments), needs: admin(acl.Describe)},
		{key: 48, min: 0, max: 1, name: "DescribeClientQuotas", serve: inline((*API).describeClientQuotas), needs: admin(acl.DescribeConfigs)},
		{key: 49, min: 0, max: 1, name: "AlterClientQuotas", serve: inline((*API).alterClientQuotas), needs: admin(acl.AlterConfigs)},
		{key: 50, min: 0, max: 0, name: "DescribeUserScramCredentials", serve: inline((*API).describeUserSCRAMCredentials), needs: admin(acl.Describe)},
		{key: 51, min: 0, max: 0, name: "AlterUserScramCredentials", serve: inline((*API).alterUserSCRAMCredentials), needs: admin(acl.Alter)},
		{key: 55, min: 0, max: 2, name: "DescribeQuorum", serve: inline((*API).describeQuorum), needs: admin(acl.Describe)},
		{key: 57, min: 0, max: 2, name: "UpdateFeatures", serve: inline((*API).updateFeatures), needs: admin(acl.Alter)},
		{key: 61, min: 0, max: 0, name: "DescribeProducers", serve: inline((*API).describeProducers), needs: needs{topic: acl.Read}},
		{key: 64, min: 0, max: 0, name: "UnregisterBroker", serve: inline((*API).unregisterBroker), needs: admin(acl.Alter)},
		{key: 65, min: 0, max: 0, name: "DescribeTransactions", serve: inline((*API).describeTransactions), needs: needs{topic: acl.Describe, txn: acl.Describe}},
		{key: 66, min: 0, max: 2, name: "ListTransactions", serve: inline((*API).listTransactions), needs: needs{txn: acl.Describe}},
		{key: 71, min: 0, max: 0, name: "GetTelemetrySubscriptions", serve: inline((*API).getTelemetrySubscriptions), silent: true, needs: needs{public: true}},
		{key: 72, min: 0, max: 0, name: "PushTelemetry", serve: inline((*API).pushTelemetry), silent: true, needs: needs{public: true}},
		{key: 74, min: 0, max: 1, name: "ListConfigResources", serve: inline((*API).listConfigResources), needs: admin(acl.DescribeConfigs)},
		{key: 80, min: 0, max: 1, name: "AddRaftVoter", serve: inline((*API).addRaftVoter), needs: admin(acl.Alter)},
		{key: 81, min: 0, max: 0, name: "RemoveRaftVoter", serve: inline((*API).removeRaftVoter), needs: admin(acl.Alter)},
	}
}
