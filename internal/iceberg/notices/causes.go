package notices

import "github.com/korvet-io/korvet/internal/iceberg/typedcolumns"

const (
	textReason = "text"
	startAgain = "delete the topic, create it again and let Debezium take a new snapshot"
)

// causes has the words for each cause. Those without a message are summed up by textNotices.
var causes = [typedcolumns.Causes]struct {
	reason       string
	ofRecord     string // explains one record
	message, fix string // explain a table
	warns        bool
	isLoss       bool // a cell is null because of its type
}{
	typedcolumns.Placeholder: {
		reason: "placeholder", ofRecord: "Debezium's placeholder stands for an unchanged large value", warns: true,
		message: "Debezium has sent its placeholder instead of large values that an update left unchanged, so those are " +
			"null in COLUMN",
		fix: "run ALTER TABLE ... REPLICA IDENTITY FULL in PostgreSQL, or use Debezium's ReselectColumnsPostProcessor, and " +
			"then update those rows or take a new snapshot",
	},
	typedcolumns.Truncation: {
		reason: "truncation", ofRecord: "the database's table was truncated", warns: true,
		message: "the database's table was truncated, and no delete events follow for its earlier rows",
		fix:     "leave those rows out of queries, or " + startAgain,
	},
	typedcolumns.NoColumn: {
		reason: "no_column", ofRecord: "the field is beyond the table's limits, so it has no column", warns: true,
		message: "some fields have no column, because there are too many, or their names are empty or too long",
		fix: "read them from the column " + typedcolumns.MisfitsColumn + " or from the raw value, or raise " +
			"korvet.storage.remote.iceberg.json.max-columns or max-name-bytes",
	},
	typedcolumns.LostNumber: {
		reason: "lost_number", ofRecord: "its column's type cannot hold the number, so it is null", warns: true, isLoss: true,
		message: "numbers that its type cannot hold, such as fractions in a long, are null in COLUMN",
		fix:     "declare a wider type, such as double, in " + declaredColumns,
	},
	typedcolumns.IntegerAsText:  {reason: textReason, ofRecord: "the number is stored as text"},
	typedcolumns.FractionAsText: {reason: textReason, ofRecord: "the number is stored as text"},
	typedcolumns.BooleanAsText:  {reason: textReason, ofRecord: "the boolean is stored as text"},
	typedcolumns.ForcesText:     {reason: textReason, ofRecord: "the value makes its column text"},
	typedcolumns.Unconverted: {
		reason: "unconverted", ofRecord: "the value does not convert to its column's type, so it is null", isLoss: true,
		message: "values that do not convert are null in COLUMN",
		fix:     "correct the producer",
	},
	typedcolumns.Missing: {
		reason: "missing", ofRecord: "the text stands for a missing value, so it is null",
		message: `empty text and spellings such as "N/A" are null in COLUMN`,
		fix:     "if these are real values, declare the field a string in " + declaredColumns,
	},
	typedcolumns.Odd: {
		reason: "odd", ofRecord: "the value is of another kind than nearly all of its field, so it is null", isLoss: true,
		message: "a few values of another kind, such as text among numbers, are null in COLUMN",
		fix:     "correct the producer",
	},
	typedcolumns.NumberAsText:    {reason: textReason, ofRecord: "the number is stored as text"},
	typedcolumns.LocalTimeAsText: {reason: textReason, ofRecord: "the date or time is stored as text"},
	typedcolumns.ZonedTimeAsText: {reason: textReason, ofRecord: "the time is stored as text"},
	typedcolumns.ObjectAsText:    {reason: textReason, ofRecord: "the object is stored as JSON text"},
	typedcolumns.ArrayAsText:     {reason: textReason, ofRecord: "the array is stored as JSON text"},
}

// Explain returns the name of a cause, and what it means for one record.
func Explain(cause typedcolumns.Cause) (reason, message string) {
	return causes[cause].reason, causes[cause].ofRecord
}

// IsAboutLeftovers reports whether a table keeps the notice's values in its map of misfits.
func (n Notice) IsAboutLeftovers() bool {
	for cause := range typedcolumns.Causes {
		if causes[cause].reason == n.Reason {
			return cause.IsLeftover()
		}
	}
	return false
}
