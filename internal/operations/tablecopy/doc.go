// Package tablecopy lists the files of tables, copies them, and imports them at a new place. Moving the tier, making and
// restoring a backup, and following a renamed directory all use it. It only reads its source.
//
// Copying a table's folder would not do. Iceberg refers to files by absolute paths, so every file that holds a path must
// be translated. And the folder has superseded files, with rows that an erasure is about to remove.
//
// # Listing
//
// A Planner follows each table from its current metadata file down to its data files, and adds the objects beside the
// tables. The result is a Plan. A backup keeps the files untranslated, so it takes only their descriptions, from
// Planner.List, and reads them with Stream.
//
// # Copying
//
// A Copier translates the files of a Plan, writes them to a target, and reads each one back. A file is written after
// those that it refers to, because it records their new lengths. Metadata files come last, so no process finds half a
// table. Measure takes the checksums, and a Progress shows how far the work is.
//
// # Importing
//
// An import plans and copies once, from a source that does not change, and fails if present rows would be lost.
// TierImport fills an empty store from a backup or a renamed directory. TableImport adds one table of a backup to a store
// that is in use, under a new Identity. Package tiermove has a source that changes, so it repeats the two steps itself.
//
// docs/adr/moving-a-tier.md says which files are copied, and why.
package tablecopy
