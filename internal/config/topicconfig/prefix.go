package topicconfig

import (
	"cmp"
	"regexp"
)

// ColumnPrefixName is the setting that puts a prefix before the names of a table's fixed columns.
const ColumnPrefixName = "remote.storage.iceberg.column.prefix"

// validPrefix gives names that no engine needs in quotes. It has no capitals, because engines disagree about case.
var validPrefix = regexp.MustCompile(`^[a-z_][a-z0-9_]{0,31}$`)

// CheckColumnPrefix returns the reason why a prefix is invalid, or "".
func CheckColumnPrefix(prefix string) string {
	switch {
	case prefix == "_":
		return "Iceberg reserves the name _partition. Use a prefix such as _kafka_"
	case prefix != "" && !validPrefix.MatchString(prefix):
		return "Value must be up to 32 lower-case letters, digits and underscores that do not begin with a digit, " +
			"such as _kafka_"
	}
	return ""
}

// ColumnPrefix returns the prefix of the fixed columns. If the topic has not chosen one, its table keeps the names that
// it has, because Redis may have forgotten the setting.
func (e *Effective) ColumnPrefix() (prefix string, chosen bool) {
	return e.columnPrefix, e.prefixChosen
}

// defaultColumnPrefix stores the server's prefix for a topic that becomes tiered. A change of that default thus renames
// no column of an existing table, and brokers with different settings agree on the names. A new typed table always gets a
// prefix, and so does an existing table whose topic names the format auto.
func (s *Schema) defaultColumnPrefix(topic string, own, old map[string]string) {
	_, named := own[ColumnPrefixName]
	becomesTiered := s.flag(topic, own, remoteStorageEnable) && !s.flag(topic, old, remoteStorageEnable)
	getsTypedTable := becomesTiered && s.Effective(topic, own).RemoteTypedColumns
	switch prefix := s.defaults[ColumnPrefixName]; {
	case named:
	case getsTypedTable, own[valueFormat] == AutoFormat:
		own[ColumnPrefixName] = cmp.Or(prefix, AutoPrefix)
	case becomesTiered && prefix != "":
		own[ColumnPrefixName] = prefix
	}
}
