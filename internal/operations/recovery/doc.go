// Package recovery restores Redis from the object store, when Redis has lost all of its data or its latest writes.
//
// The store has two sources for that. The tables hold the copied records, with their topic's id, settings and end
// offsets. The recovery file holds what the tables lack: topics without a table, dynamic settings, ACLs, quotas, views, users,
// schemas and committed offsets. Records that were only in Redis cannot be restored.
//
// # Recovery file
//
// Package recoveryfile writes numbered recovery files while the cluster runs. It reserves each number in Redis before
// it writes the object, just as a table is registered in Redis before it is created. A recovery file or a table of this
// cluster that Redis does not know therefore shows that Redis has forgotten something.
//
// # Redis is lost
//
// If Redis comes back empty, the processes halt, because they would start every log at offset 0 again. An operator runs
// korvet recover: NewPlan reads the tables and the recovery file into a Plan, and Plan.Apply writes it to Redis. lost.go
// finds the signs in the store that tell such a loss from a new installation.
//
// # Redis is rewound
//
// After a failover, or a start from an old snapshot, Redis may still be the cluster's but lack its latest writes. This
// is repaired without an operator. Package rewind notices each new Redis server, holds back the work that an outdated
// Redis would make unsafe, and runs CatchUp (rewind*.go). CatchUp reuses the steps of a Plan, but clients may have
// changed Redis since the rewind, so it replaces only what it knows to be older. The file's writer waits for it, or
// else a recovery file of the rewound Redis would displace the one that is needed.
//
// CatchUp restores metadata. A log that has lost records is compared with its table when a broker takes it over, and
// then continues at the table's end. See docs/adr/redis-loss.md.
package recovery
