package conformance

import (
	"maps"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// detailed makes a probe whose outcome shows everything that a role learns.
func detailed(version int16, request func(c *conn, v int16, t topic) kmsg.Request) probe {
	return probe{version: version, request: request, detailed: true}
}

// specialProbes cover what one plain request per API does not.
func specialProbes() map[string]probe {
	probes := topicProbes()
	maps.Copy(probes, groupProbes())
	for key, v := range map[kmsg.Key]int16{kmsg.Produce: 12, kmsg.Fetch: 13, kmsg.DeleteTopics: 6, kmsg.Metadata: 12, kmsg.DescribeConfigs: 4} {
		probes[key.Name()+" of a missing topic"] = detailed(v, func(c *conn, v int16, _ topic) kmsg.Request { return sweeps[key].bad(c, v) })
	}
	for _, kind := range []kmsg.ConfigResourceType{kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger, kmsg.ConfigResourceTypeGroupConfig} {
		probes["DescribeConfigs of "+kind.String()] = detailed(4, func(_ *conn, v int16, _ topic) kmsg.Request { return describeConfigs(v, kind, "1") })
		probes["IncrementalAlterConfigs of "+kind.String()] = detailed(1, func(_ *conn, v int16, _ topic) kmsg.Request { return alterConfigs(v, kind, "1") })
	}
	probes["DescribeCluster with operations"] = detailed(2, fixed(func() kmsg.Request {
		return &kmsg.DescribeClusterRequest{EndpointType: 1, IncludeClusterAuthorizedOperations: true}
	}))
	for name, change := range map[string]func(*kmsg.CreateACLsRequestCreation){
		"an empty name":     func(a *kmsg.CreateACLsRequestCreation) { a.ResourceName = "" },
		"a bare principal":  func(a *kmsg.CreateACLsRequestCreation) { a.Principal = "a" },
		"another cluster":   func(a *kmsg.CreateACLsRequestCreation) { a.ResourceType = kmsg.ACLResourceTypeCluster },
		"a host name":       func(a *kmsg.CreateACLsRequestCreation) { a.Host = "example.invalid" },
		"an address range":  func(a *kmsg.CreateACLsRequestCreation) { a.Host = "10.0.0.0/8" },
		"a malformed range": func(a *kmsg.CreateACLsRequestCreation) { a.Host = "10.0.0.0/33" },
	} {
		req := createACLs()
		change(&req.Creations[0])
		probes["CreateACLs with "+name] = detailed(3, fixed(func() kmsg.Request { return req }))
	}
	return probes
}

func topicProbes() map[string]probe {
	return map[string]probe{
		"Metadata of all topics": detailed(12, fixed(func() kmsg.Request { return kmsg.NewPtrMetadataRequest() })),
		"Metadata by id": detailed(12, func(_ *conn, _ int16, t topic) kmsg.Request {
			return &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{TopicID: t.id}}}
		}),
		"Metadata with operations": detailed(10, func(_ *conn, v int16, t topic) kmsg.Request {
			req := metadataRequest(v, t.name)
			req.IncludeClusterAuthorizedOperations, req.IncludeTopicAuthorizedOperations = true, true
			return req
		}),
		"Metadata with auto-creation": {version: 3, korvet: differs("OK", "Auto-creation"), request: fixed(func() kmsg.Request {
			return metadataRequest(3, newName())
		})},
		"DescribeTopicPartitions with operations": detailed(0, sweeps[kmsg.DescribeTopicPartitions].good),
		"DescribeTopicPartitions of all topics": detailed(0, func(_ *conn, _ int16, t topic) kmsg.Request {
			return &kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 1, Cursor: &kmsg.DescribeTopicPartitionsRequestCursor{Topic: t.name}}
		}),
		"Produce by id": detailed(13, sweeps[kmsg.Produce].good),
		"DeleteTopics by id": {version: 6, detailed: true, consumes: true, request: func(_ *conn, _ int16, t topic) kmsg.Request {
			return &kmsg.DeleteTopicsRequest{TimeoutMillis: requestTimeout, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: t.id}}}
		}},
		"Fetch as a follower": {version: 12, request: func(_ *conn, _ int16, t topic) kmsg.Request {
			req := fetchAt(0).request(t)
			req.ReplicaID = 7
			return req
		}},
	}
}

func groupProbes() map[string]probe {
	committed := func(c *conn, group string, t topic) string {
		ask[*kmsg.OffsetCommitResponse](c, commitTo(8, c.coordinated(group), t, 1))
		return group
	}
	return map[string]probe{
		"ListGroups with a group": detailed(5, func(c *conn, _ int16, t topic) kmsg.Request {
			committed(c, t.name, t)
			return kmsg.NewPtrListGroupsRequest()
		}),
		"OffsetFetch of all topics": detailed(7, func(c *conn, _ int16, t topic) kmsg.Request {
			return &kmsg.OffsetFetchRequest{Group: committed(c, c.newGroup(), t)}
		}),
		"DescribeGroups with operations": detailed(6, func(c *conn, _ int16, t topic) kmsg.Request {
			return &kmsg.DescribeGroupsRequest{Groups: []string{committed(c, t.name, t)}, IncludeAuthorizedOperations: true}
		}),
		"DescribeShareGroupOffsets of all topics": detailed(1, func(c *conn, _ int16, t topic) kmsg.Request {
			return describeShareOffsets(c.sweptSharer(t).group)
		}),
		"FindCoordinator of a transaction": {version: 4, request: inTransaction(func(topic) kmsg.Request {
			return findCoordinator(4, 1, "no-such")
		})},
	}
}
