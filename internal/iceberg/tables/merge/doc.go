// Package merge rewrites data files, while every record stays as it is. One rewrite can serve several purposes: it
// joins small files, applies position deletes, backfills typed columns, clusters rows, and drops the raw values of
// history.
//
// Run does a bounded amount of that work. A planner chooses groups of files from the manifests alone, package rewrite
// writes them, and one commit replaces them. No progress is stored, so any worker can continue. The caller decides when
// Run is called and with which Rules: see upkeep.Maintainer.merge.
//
// # What a group may be
//
// Consumers read a table by offset. So a group is always files of one partition that are adjacent by offset, and the new
// files cover the same range. Files whose ranges overlap are rewritten together, which ends the overlap. Only the rewrite
// of sparse files ignores overlaps, and drops files without live rows wherever they are.
//
// # Which files are rewritten
//
// Every rewrite costs reads and writes, and makes an engine's concurrent DELETE or UPDATE on those files fail. Every
// file that stays costs each query a request. The planner therefore tells urgent work from work that can wait until a
// merge is due, which is the case when Rules.RepairOnly is false. planStep orders the groups as follows, and cuts the
// list at Rules.MaxBytes:
//
//  1. Sparse files of a compacted table, in which a third of the rows are dead (sparse.go).
//  2. Trims: the oldest file of a partition, if it still has rows that retention has removed (planTrim).
//  3. By partition and offset (planPartition, or planClustered):
//     - at once, repairs: files that give wrong query results, such as those that lack a typed column;
//     - at once, the newest files of a light partition, which are too small to be worth opening one by one (light.go);
//     - when a merge is due, or at once in a crowded table, small files of similar size;
//     - when a merge is due, files that overlap, and files from which an engine has deleted rows.
//  4. The backlog, which has no deadline: a rewrite that the user has requested, and raw values to drop (backlog.go).
//
// A file of the target size is never rewritten for its size. An erasure replaces this list: it selects exactly the files
// that hold rows which readers skip.
package merge
