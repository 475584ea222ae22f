// Package tablecopy lists the files of tables, copies them, and imports them at a new place.
package tablecopy
