// Package model is a model-based test of storage. It runs random programs against the production code, over a real
// Redis and a directory, and after each step compares every partition with a simple in-memory log.
//
// Steps include produce, roll, manual trims, DeleteRecords, retention, compaction, broker and Redis restarts,
// takeovers, changed settings, new partitions, copies to the remote tier, table maintenance, commits by engines and
// toggling the remote tier. The storage worker may crash or pause between any two Redis commands or object store
// operations. For the batch cache, consumers read together or stall, memory is lent, Redis loses its newest records and
// the topic is re-created. Released buffers are poisoned.
//
// The checks cover the log's bounds, the record and leader epoch at each offset, reads at segment and data file
// boundaries, lookups by time and the bounds of each tier. An independent Parquet reader checks that the table holds
// each record up to its end exactly once, or one row per live key if it is compacted, and that the live table does so up
// to the log's end. After a complete tick, the keys, sizes and dictionaries left in Redis are checked too.
//
// Further programs write transactions, and read them through franz-go's read_committed filter with fetches of random
// sizes. Parts of the cache are evicted meanwhile, and segments move to the table between and within fetches.
//
// KORVET_TEST_SEED reproduces a program's random choices. Time-dependent results are checked against Redis's clock
// before and after the step, so a rerun may end differently, but must never diverge from the model.
package model
