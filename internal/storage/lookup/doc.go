// Package lookup finds the latest record of a key in a compacted topic. Any process can do that, without the partitions'
// leaders or the storage worker. See docs/adr/key-lookups.md.
//
// A refresh brings a topic's index up to date and yields a view. The index has fingerprints and no records, so a search
// reads each candidate from Redis or the table, and compares its key. These rules make the result right:
//
//   - A look-up uses a refresh that began after it did, and so sees every write that was acknowledged before.
//   - A partition's tail begins where one version of the table ends, and is searched before the table.
//   - The records of open and aborted transactions are no candidates. If a commit has been acknowledged but its marker
//     is still missing, the look-up waits for it.
//   - A record that has left its place may have been copied, or superseded by one that the view lacks. It never counts
//     as absent: the look-up is repeated with a new view.
//   - The index is only a cache. What does not fit into its memory is scanned by every search.
package lookup
