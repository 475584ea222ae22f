// Package topicrestore brings one topic of a backup back into a cluster that is running.
//
// It reads the backup through a Redis server that has loaded the snapshot, and builds a new topic that no client can see
// until it is whole:
//
//  1. It records the restore in Redis, so that its data can be found and deleted if the command is killed.
//  2. It copies the table's files to a new folder, but not the metadata, which would make them a table.
//  3. It starts each log at its table's end, as a recovery does, and appends the later records at their offsets, as a
//     mirror does.
//  4. It adds the schemas, and the groups' commits.
//  5. It removes the record, writes the table's metadata and creates the topic.
//
// docs/adr/restoring-a-topic.md has the reasons.
package topicrestore
