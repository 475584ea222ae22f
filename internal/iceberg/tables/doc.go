// Package tables stores a topic's records in an Iceberg v2 table. A Table reads and replaces the table's versions. A
// State is one version, with the table properties in which korvet records its progress.
//
// Each job on a table has a package below this one, and its callers decide when the job runs:
//
//	commit        appends copied files, and commits the changes of the other jobs
//	evolve        changes the columns without changing a file
//	compact       keeps one row for each key
//	trim          removes the rows below the log start
//	truncate      removes the rows from which the log has diverged
//	merge         rewrites small, sparse and outdated files
//	cleanup       expires snapshots, and deletes the files that no version needs
//	expunge       removes the bytes of deleted rows
//	salvage       repairs a table whose files are missing
//	enginecommit  applies a query engine's commit, once validate has accepted it
//	overlay       shows a table together with records that are not committed
//
// The jobs share manifest, which describes files, scan, which reads their rows, rewrite, which writes those rows to new
// files, and snapshot, which lists files in a new snapshot. None of those four commits. Package clustering
// divides the values of a column among files, for merge and rewrite.
//
// Every commit after Table.Create ends in Table.CommitUpdates, and succeeds only if its base is still the newest
// version. A job therefore checks a State without a lock, and the result holds at the moment of the commit. After
// chain.ErrConflict, chain.ErrStale or ErrFenced, nothing was changed. After any other error the outcome is unknown,
// and the caller must read the state again.
//
// A fence parameter is the fencing token of the calling storage worker's lease. The call fails with ErrFenced if a
// worker with a higher token has committed to the table. The exceptions are the functions of package commit other than
// Append, PlanAppend and OnLatest: they only store the fence, and their callers check it.
package tables
