package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// route describes one API key: its supported versions, handler and authorization.
type route struct {
	key      int16
	min, max int16
	name     string
	serve    serveFunc
	needs    needs
	changes  changesFunc // nil if the audit log has nothing to say about the request
	silent   bool        // served but omitted from ApiVersions, as in Kafka
}

// serveFunc serves one request whose key and version are in the route's range. It calls reply exactly once, as
// server.Handler requires.
type serveFunc func(c *call, reply func(server.Response, error))

// routes maps every supported API key to its route.
type routes map[int16]*route

// newRoutes builds the route table. Most handlers are synchronous and run on the connection's goroutine (inline).
// Others reply once the coordinator has stored a change (async) or once other members have sent their requests
// (parked). Produce and Fetch also reply asynchronously, but do their own decoding.
func newRoutes(h *handlers, d *requestDecoder) routes {
	table := []route{
		{key: 0, min: 0, max: 13, name: "Produce", serve: h.produce.produce,
			needs: needs{topic: acl.Write, txn: acl.Write}},
		{key: 1, min: 4, max: 18, name: "Fetch", serve: h.fetch.fetch,
			needs: needs{topic: acl.Read}},
		{key: 2, min: 1, max: 11, name: "ListOffsets", serve: inline(d, h.logs.listOffsets),
			needs: needs{topic: acl.Describe}},
		{key: 3, min: 0, max: 13, name: "Metadata", serve: inline(d, h.metadata.metadata),
			needs: needs{topic: acl.Describe}},
		{key: 8, min: 2, max: 10, name: "OffsetCommit", serve: async(d, h.offsets.offsetCommit),
			needs: needs{group: acl.Read, topic: acl.Read}, changes: audited(h.offsets.committedOffsets)},
		{key: 9, min: 1, max: 10, name: "OffsetFetch", serve: inline(d, h.offsets.offsetFetch),
			needs: needs{group: acl.Describe, topic: acl.Describe}},
		{key: 10, min: 0, max: 6, name: "FindCoordinator", serve: inline(d, h.groups.findCoordinator),
			needs: needs{group: acl.Describe, txn: acl.Describe}},
		{key: 11, min: 0, max: 9, name: "JoinGroup", serve: parked(d, h.groups.joinGroup),
			needs: needs{group: acl.Read}},
		{key: 12, min: 0, max: 4, name: "Heartbeat", serve: async(d, h.groups.heartbeat),
			needs: needs{group: acl.Read}},
		{key: 13, min: 0, max: 5, name: "LeaveGroup", serve: async(d, h.groups.leaveGroup),
			needs: needs{group: acl.Read}, changes: audited(removedMembers)},
		{key: 14, min: 0, max: 5, name: "SyncGroup", serve: parked(d, h.groups.syncGroup),
			needs: needs{group: acl.Read}},
		{key: 15, min: 0, max: 6, name: "DescribeGroups", serve: inline(d, h.groups.describeGroups),
			needs: needs{group: acl.Describe}},
		{key: 16, min: 0, max: 5, name: "ListGroups", serve: inline(d, h.groups.listGroups),
			needs: needs{group: acl.Describe, cluster: acl.Describe}},
		{key: 18, min: 0, max: 5, name: "ApiVersions", serve: inline(d, h.clients.apiVersions),
			needs: needs{public: true}},
		{key: 19, min: 0, max: 7, name: "CreateTopics", serve: inline(d, h.topics.createTopics),
			needs: needs{topic: acl.Create, cluster: acl.Create}, changes: audited(createdTopics)},
		{key: 20, min: 0, max: 6, name: "DeleteTopics", serve: inline(d, h.topics.deleteTopics),
			needs: needs{topic: acl.Delete, cluster: acl.Delete}, changes: audited(deletedTopics)},
		{key: 21, min: 0, max: 2, name: "DeleteRecords", serve: inline(d, h.logs.deleteRecords),
			needs: needs{topic: acl.Delete}, changes: audited(deletedRecords)},
		{key: 22, min: 0, max: 5, name: "InitProducerId", serve: inline(d, h.txns.initProducerID),
			needs: needs{topic: acl.Write, txn: acl.Write, cluster: acl.IdempotentWrite}},
		{key: 23, min: 2, max: 4, name: "OffsetForLeaderEpoch", serve: inline(d, h.logs.offsetForLeaderEpoch),
			needs: needs{topic: acl.Describe, cluster: acl.ClusterAction}},
		{key: 24, min: 0, max: 5, name: "AddPartitionsToTxn", serve: inline(d, h.txns.addPartitionsToTxn),
			needs: needs{topic: acl.Write, txn: acl.Write, cluster: acl.ClusterAction}},
		{key: 25, min: 0, max: 4, name: "AddOffsetsToTxn", serve: inline(d, h.txns.addOffsetsToTxn),
			needs: needs{group: acl.Read, txn: acl.Write}},
		{key: 26, min: 0, max: 5, name: "EndTxn", serve: inline(d, h.txns.endTxn),
			needs: needs{txn: acl.Write}},
		{key: 28, min: 0, max: 6, name: "TxnOffsetCommit", serve: inline(d, h.offsets.txnOffsetCommit),
			needs: needs{topic: acl.Read, group: acl.Read, txn: acl.Write}},
		{key: 32, min: 0, max: 4, name: "DescribeConfigs", serve: inline(d, h.configs.describeConfigs),
			needs: onConfigs(acl.DescribeConfigs)},
		{key: 33, min: 0, max: 2, name: "AlterConfigs", serve: inline(d, h.configs.alterConfigs),
			needs: onConfigs(acl.AlterConfigs), changes: audited(replacedConfigs)},
		{key: 35, min: 0, max: 5, name: "DescribeLogDirs", serve: inline(d, h.logs.describeLogDirs),
			needs: admin(acl.Describe)},
		{key: 37, min: 0, max: 3, name: "CreatePartitions", serve: inline(d, h.topics.createPartitions),
			needs: needs{topic: acl.Alter}, changes: audited(addedPartitions)},
		{key: 42, min: 0, max: 3, name: "DeleteGroups", serve: inline(d, h.groups.deleteGroups),
			needs: needs{group: acl.Delete}, changes: audited(deletedGroups)},
		{key: 44, min: 0, max: 1, name: "IncrementalAlterConfigs", serve: inline(d, h.configs.incrementalAlterConfigs),
			needs: onConfigs(acl.AlterConfigs), changes: audited(editedConfigs)},
		{key: 47, min: 0, max: 0, name: "OffsetDelete", serve: inline(d, h.offsets.offsetDelete),
			needs: needs{group: acl.Delete, topic: acl.Read}, changes: audited(deletedOffsets)},
		{key: 60, min: 0, max: 2, name: "DescribeCluster", serve: inline(d, h.metadata.describeCluster),
			needs: needs{public: true}},
		{key: 68, min: 0, max: 1, name: "ConsumerGroupHeartbeat", serve: async(d, h.groups.consumerGroupHeartbeat),
			needs: needs{group: acl.Read, topic: acl.Describe}},
		{key: 69, min: 0, max: 1, name: "ConsumerGroupDescribe", serve: inline(d, h.groups.consumerGroupDescribe),
			needs: needs{group: acl.Describe, topic: acl.Describe}},
		{key: 75, min: 0, max: 0, name: "DescribeTopicPartitions", serve: inline(d, h.metadata.describeTopicPartitions),
			needs: needs{topic: acl.Describe}},
	}
	table = append(table, adminRoutes(h, d)...)
	table = append(table, shareRoutes(h, d)...)
	table = append(table, streamsRoutes(h, d)...)
	byKey := make(routes, len(table))
	for i := range table {
		byKey[table[i].key] = &table[i]
	}
	return byKey
}

// request is a pointer to one of kmsg's request types.
type request[T any] interface {
	*T
	kmsg.Request
}

// inline adapts a synchronous handler. It decodes the request and encodes the handler's response in the same version.
func inline[T any, P request[T]](d *requestDecoder, handle func(*call, P) kmsg.Response) serveFunc {
	return func(c *call, reply func(server.Response, error)) {
		size := len(c.req.Body)
		if err := d.checkSize(c); err != nil {
			reply(nil, err)
			return
		}
		if err := d.control.acquire(c.ctx, size); err != nil {
			reply(nil, err)
			return
		}
		defer d.control.release(size)
		req := P(new(T))
		if err := decodeInPlace(c, req); err != nil {
			reply(nil, err)
			return
		}
		if err := c.authorizeAdmin(); err != nil {
			denyAdmin(c, req, err, reply)
			return
		}
		resp := handle(c, req)
		c.auditChanges(req, resp)
		replyWith(c, reply, resp)
	}
}

// async adapts a handler that calls respond exactly once, from any goroutine. Strings in the decoded request are
// copies, but byte slices alias the body. A large request holds its share of requestDecoder.control until the response.
func async[T any, P request[T]](d *requestDecoder, handle func(*call, P, func(kmsg.Response))) serveFunc {
	return func(c *call, reply func(server.Response, error)) {
		size := len(c.req.Body)
		req, err := decodeCopy[T, P](d, c)
		if err != nil {
			reply(nil, err)
			return
		}
		handle(c, req, func(resp kmsg.Response) {
			c.auditChanges(req, resp)
			d.control.release(size)
			replyWith(c, reply, resp)
		})
	}
}

// parked is like async, for requests that may wait minutes for other clients' requests. Their memory is returned to the
// budgets when the handler returns, so the handler must copy any bytes that it retains.
func parked[T any, P request[T]](d *requestDecoder, handle func(*call, P, func(kmsg.Response))) serveFunc {
	return func(c *call, reply func(server.Response, error)) {
		size := len(c.req.Body)
		req, err := decodeCopy[T, P](d, c)
		if err != nil {
			reply(nil, err)
			return
		}
		defer d.control.release(size)
		handle(c, req, func(resp kmsg.Response) { replyWith(c, reply, resp) })
		c.req.Free()
	}
}

func replyWith(c *call, reply func(server.Response, error), resp kmsg.Response) {
	resp.SetVersion(c.version())
	if r, ok := resp.(kmsg.SetThrottleResponse); ok {
		r.SetThrottle(c.throttleMs())
	}
	reply(kmsgResponse{resp}, nil)
}
