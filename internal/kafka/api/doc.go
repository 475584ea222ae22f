// Package api serves Kafka's requests. Each API key has a file that begins with its number. One route table (routes.go)
// drives dispatch, ApiVersions and docs/reference/protocol.md.
//
// # Handlers
//
// API.Serve finds a request's route, looks up the caller's rights and quota, and calls a method of the handler for the
// request's family. Each handler is declared in a file handler_*.go, and holds only what its requests use:
//
//   - produceHandler: Produce
//   - fetchHandler: Fetch
//   - logHandler: ListOffsets, OffsetForLeaderEpoch, DeleteRecords, DescribeLogDirs and DescribeProducers
//   - metadataHandler: Metadata, DescribeCluster and DescribeTopicPartitions
//   - clusterHandler: elections, reassignments, features and the KRaft quorum
//   - topicHandler: CreateTopics, DeleteTopics and CreatePartitions
//   - configHandler: the settings of topics, brokers, loggers and groups
//   - groupHandler: FindCoordinator, and the membership and administration of consumer groups
//   - offsetHandler: committed offsets, including TxnOffsetCommit
//   - transactionHandler: producer ids and transactions
//   - streamsHandler: the membership of streams groups, and their internal topics
//   - shareGroupHandler: the membership and administration of share groups
//   - shareFetchHandler: ShareFetch and ShareAcknowledge
//   - securityHandler: ACLs, quotas, users, SASL and delegation tokens
//   - clientHandler: ApiVersions and client telemetry
//
// Work that several families need belongs to a collaborator, such as topicLookup or throttler; handlers.go lists them.
// The request's call checks ACLs (authorize.go), and errors.go turns error kinds into Kafka's error codes.
//
// # Adding a request
//
//  1. Create a file named after the key, with a method on the family's handler. 42_delete_groups.go is a short example.
//  2. If the method needs something that the handler lacks, add a field to the handler and set it in its constructor.
//  3. Add a route with the versions and the ACL operations that the request needs. Wrap the method in inline, async or
//     parked, depending on when it responds.
//  4. In the method, pass each resource that the request names to call.authorize. If the route is declared with admin
//     instead, add the response for a denied request to authorize_admin.go.
//  5. If the request changes something on an administrator's behalf, give the route a function for its audit entries
//     (audit.go).
//  6. Add a test, and run go test ./internal/kafka/api -update to regenerate docs/reference/protocol.md.
package api
