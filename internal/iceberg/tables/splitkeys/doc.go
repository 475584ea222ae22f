// Package splitkeys finds the outdated records of a compacted topic: those whose key has a later record in another
// partition. Kafka compacts each partition alone, and so does the copied table. The live table hides the outdated rows.
// See docs/adr/live-tables.md.
//
// Records are compared in pairs, and the earlier one of a pair becomes outdated. These rules make the result right:
//
//   - Every two records of a key in different partitions are compared, unless one of them is outdated already. So
//     exactly one record of each key remains, even where the order within a millisecond is not transitive.
//   - A record stays outdated when the later one is superseded in its own partition, since the successor is later too.
//     If the later one may have left in any other way, the record is compared again.
//   - Two groups of records need no comparison if one partitioner has placed the keys of both, since it gives a key one
//     partition. So an ordinary table costs one read of its keys, and no search.
package splitkeys
