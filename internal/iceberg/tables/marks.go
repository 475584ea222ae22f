package tables

// A mark is a table property that makes earlier versions of korvet refuse a table which they would damage. Its name
// begins with EpochsProperty, so they read it as the epochs of a partition without a number, and fail.

// columnsMark marks the tables with columns that 0.2.0 does not know, and would leave out of its files.
const columnsMark = EpochsProperty + "needs-format-3"

// autoMark marks the typed tables, whose columns earlier versions would fill by other rules.
const autoMark = EpochsProperty + "needs-format-8-auto"

// leftoversMark marks the tables with a column for the values that have no other, which earlier versions would not fill.
const leftoversMark = EpochsProperty + "needs-format-9-misfits"

// commentsMark marks the tables with a column that is typedcolumns.Column.NeedsFormat9.
const commentsMark = EpochsProperty + "needs-format-9-columns"

// A table's history is its rows below the log start. Queries see them, and consumers do not. See
// docs/adr/deleted-records.md.

// HistoryMark marks the tables that may have history, which earlier versions would drop.
const HistoryMark = EpochsProperty + "needs-format-5"

// RunsMark marks the tables that have had runs. Earlier versions assume that korvet's own files do not overlap, and
// would expire a whole span with its first run.
const RunsMark = EpochsProperty + "needs-format-5-runs"

// Rows of a table's history can do without their raw values. Their cells can then no longer be derived, so every
// rewrite must read and keep them. See docs/adr/history-values.md.

// ValuesMark marks the tables that have dropped a value. It is set by the commit that drops the first one, and stays.
const ValuesMark = EpochsProperty + "needs-format-7-values"

const (
	// PrefixVersionProperty is the version of the topic that the table's prefix comes from, so that a process with
	// older settings does not undo it. The prefix itself is only in the schema.
	PrefixVersionProperty = "korvet.prefix-topic-version"
	// PrefixMark marks the tables that have had a prefix.
	PrefixMark = EpochsProperty + "needs-format-7-prefix"
)
