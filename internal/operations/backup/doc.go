// Package backup copies a running installation to a repository, and makes a new installation from such a copy.
//
// A backup is the state that a power failure of all machines would have left at one moment, so a restored broker needs
// no repair beyond that of any start. Redis gives its part as a snapshot. The tables cannot be read at the same moment,
// so a backup proceeds in this order:
//
//  1. It copies most table files, while they may still be deleted.
//  2. It sets a hold, under which no worker deletes a file.
//  3. It notes each table's version, and then takes Redis's snapshot.
//  4. It copies every version from the noted one to the current one. One of them was current at the snapshot.
//  5. It writes the manifest.
//
// A restore loads the snapshot, and takes the version of each table that fits the logs in it: see tableLogs.choose.
// docs/adr/backups.md has the reasons.
package backup
