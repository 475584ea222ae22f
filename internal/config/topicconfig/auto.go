package topicconfig

const (
	// ValueFormatName is the setting that says how values become typed columns.
	ValueFormatName = valueFormat
	// AutoFormat is its value for an auto table.
	AutoFormat = "auto"
	// AutoPrefix is the prefix of an auto table's fixed columns, unless the topic or the server names another.
	AutoPrefix = "_kafka_"
)

// WantsAutoTable reports whether the topic's table must become an auto table. That changes the names and types of its
// columns, so a server's default applies only to a table that is new, and so has no rows but the pinned prefix.
func (e *Effective) WantsAutoTable(hasRows bool) bool {
	isNew := !hasRows && e.prefixChosen
	return e.ColumnFormat().Auto && (e.autoChosen || isNew)
}
