// Package expunge has the steps of an erasure that change the table, and stores the erasure's progress in a table
// property. It rewrites the files that have deleted rows, cuts the table's history, and deletes the older objects.
// Package erasure runs these steps together with those in Redis. See docs/adr/erasure.md.
package expunge
