package topicconfig

const (
	// ValueFormatName is the setting that says how values become typed columns.
	ValueFormatName = valueFormat
	// AutoFormat is its value for a typed table. json and schema mean the same.
	AutoFormat = "auto"
	// AutoPrefix is the prefix of a typed table's fixed columns, unless the topic or the server names another.
	AutoPrefix = "_kafka_"
)

// AsksForSchemas reports whether the topic's settings name a format that has always decoded values with their schemas.
func (e *Effective) AsksForSchemas() bool { return e.asksForSchemas }
