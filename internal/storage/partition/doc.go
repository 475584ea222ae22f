// Package partition implements a partition's log over all tiers. It deals in records and offsets, never in Kafka
// requests.
//
// A [Partition] is a state machine without a goroutine of its own. Each event (a batch, a reply from Redis, a tick)
// takes the partition's lock, updates the components below and collects effects, which run after the lock is released.
//
//	leadership     the fence's token, the lease and the leader epoch
//	appendQueue    waiting batches and the one appendGroup in flight
//	producerState  sequences of idempotent producers
//	logState       log start, high watermark, log end, epochs and segments
//	timeIndex      the largest timestamp of each range of offsets
//	segmentRoller  when to seal the open segment
//	replication    acknowledgements that wait for Redis's replicas
//	history        what has been acknowledged or served, on any Redis server
//	repair         stores again what Redis has lost of that
//
// These components do no I/O and have no locks. The I/O of a fence is in takeover. Reads run in the caller's goroutine:
// logReader works from a snapshot of logState, and tries the batch cache, Redis and the remote tier in turn. read.go
// has that path from the top down to the request to Redis. The other read_ files hold what it branches to.
//
// A term is the right to append that one fence grants. Package redisstream defines fence, floor, token and registry.
//
// # Invariants
//
//   - At most one append is in flight. If Redis refused one and accepted the next, the log would have a hole.
//   - Every entry's append time is above the term's floor and below its lease expiry. A fence raises the floor above
//     everything that an earlier term may still send, so Redis itself rejects late appends.
//   - A fence comes first on every new connection and after every append of unknown outcome. Only the fence decides
//     whether that append landed.
//   - Memory changes only after Redis has accepted the whole append.
//   - Everything in memory but the history belongs to one Redis server, and is reloaded when the server changes.
//   - No offset of the history is given to another record.
//   - A leader epoch is begun by one process on one Redis server. Metadata and reads use it from before that fence.
//
// # Lock order
//
// Manager.mu, then Partition.mu, then the batch cache's locks. docs/internals/architecture.md lists the locks of other
// packages that may follow. No lock is held during I/O or while a producer's or watcher's callback runs.
package partition
