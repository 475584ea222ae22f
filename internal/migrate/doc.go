// Package migrate holds what the two engines of `korvet migrate` share. Both copy only committed records,
// through the Kafka port. They never write to the source topic, and may be killed at any point.
//
// # The engines
//
// Package topiccopy (--topic, --to) copies one topic to a new one, which may have another name, partition count or
// settings, in any Kafka cluster. Each record arrives exactly once, at a new offset, and the records of one key and
// source partition keep their order. The cutover translates each group's commits so that it misses no record. A run
// describes each batch in a journal topic before it sends it. To resume, the next run fences its predecessor, replays
// the journal and sends the batches that the target lacks.
//
// Package mirror (--keep-offsets) moves any number of topics from another cluster to korvet. Each record keeps its
// partition and offset, so commits need no translation. It stores no checkpoint: a run resumes at the target's log
// ends. Every append states where the log must end, so runs may overlap. Package schemacopy copies its schemas.
//
// # Why there are two
//
// Offsets can be kept only if the partitions stay the same and the target lets its writer choose offsets, as korvet's
// mirror topics do. In every other case the mapping from old to new offsets must be stored. The rest follows from that:
//
//   - topiccopy decodes every record to choose its partition. mirror forwards whole batches where it can.
//   - A journal entry spans partitions, so topiccopy repeats a request until all of them are served, or ends the run.
//     mirror sets a failed partition aside, and continues with the others.
//   - topiccopy verifies by following its journal. mirror compares the records at equal offsets.
//
// # What they share
//
// This package reads settings (settings.go) and groups (groups.go), validates and creates targets (create.go), collects
// a plan's sizes and findings (plan.go), retries (retry.go), reports progress (progress.go), waits for producers to
// stop (cutover.go) and repairs the records that korvet would refuse (repair.go). Both engines fetch, append and list
// offsets through kafkaadmin.Exchange.
package migrate
