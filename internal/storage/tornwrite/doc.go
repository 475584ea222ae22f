// Package tornwrite makes a transaction harmless that a crash has torn in Redis's append-only file.
//
// Redis starts without such a transaction, but leaves its first commands in the file. Once any other transaction has
// followed that fragment, every later start applies it, before the writes that were acknowledged in between. No client
// can see or remove a fragment. So a sweep runs before a restarted server is used, and does two things:
//
//   - It repairs what the fragment of an earlier crash has changed, now that Redis has applied it.
//   - It protects the data from the fragment that the latest crash may have left. To do so, it sends writes that change
//     nothing now, but undo any fragment when Redis replays the file.
//
// docs/adr/torn-writes.md lists what each kind of transaction can leave behind.
package tornwrite
