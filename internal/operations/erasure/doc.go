// Package erasure removes the bytes of a table's deleted rows from Redis and the object store. A SQL DELETE only hides
// rows: they stay in data files, old snapshots, Redis's streams, zstd dictionaries and Redis's files on disk.
//
// An erasure names no rows. It removes everything that readers could no longer see when it was requested. As side
// effects, all existing records leave Redis, and the table loses its earlier snapshots and its orphans. A table that
// lacks records must therefore be repaired first. The work has three parts:
//
//  1. [Client] commits the request as a property of the table (client.go).
//  2. [Worker], which table maintenance calls at each tick, takes it through the stages below (worker.go).
//  3. When the worker is done, the command has each Redis [Server] rewrite its files (servers.go). That needs rights
//     which brokers lack. Package erasecommand then reports the places that may still hold the rows, such as
//     a shared topic's L0 objects, which stay until they are collected.
//
// The order of the stages matters, because each removes a source that could undo the next:
//
//	requested     Retire the zstd dictionaries, which hold pieces of values (dictionaries.go).
//	dictionaries  Wait until no broker compresses with them, and note the ends of the logs.
//	redis         Wait until the records below those ends have been copied and have left Redis (records.go).
//	files         Rewrite the data files that have deleted rows, and expire the snapshots that name the old files.
//	grace         Let running queries finish, and then delete the old files.
//
// The request and its progress are stored only in the table, so a Redis that is full, lost or rewound cannot drop
// them. Every stage can be repeated, so any worker can continue after a crash.
//
// Each store removes its own bytes, because only it knows their format: [expunge.Steps] for the table,
// [dictionary.RedisStore] for dictionaries, and redisproc and peers for the files of the Redis servers that korvet
// runs. This package decides when they do. See docs/adr/erasure.md.
package erasure
