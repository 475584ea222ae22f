// Package compact keeps one row for each key and partition in the table of a compacted topic.
//
// Append commits new files together with position deletes for the rows that they supersede. Dirty does the same for
// rows that were copied before the topic was compacted. Queries must not see tombstones or superseded records, but
// consumers still need them for a while, so those move to hidden files, which MaintainHidden expires.
//
// Unlike Kafka's cleaner, this does not wait for a dirty ratio, because a query would see a key's old row meanwhile.
// Position deletes are cheap but free no space. That is left to package merge, which rewrites a file once a third of
// its rows are dead. See docs/adr/compacted-tables.md.
package compact
