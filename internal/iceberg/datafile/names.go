package datafile

import (
	"slices"
	"strings"
)

// Names gives the names of one table's fixed columns. The zero value gives those of a table without a prefix.
type Names struct{ Prefix string }

// plainNames is indexed by field id.
var plainNames = [...]string{
	PartitionID: "partition", OffsetID: "offset", TimestampID: "timestamp", AppendTimeID: "append_time",
	KeyID: "key", ValueID: "value", HeadersID: "headers",
}

// NamesWith returns the names of the table whose column with PartitionID has the given name.
func NamesWith(partition string) Names {
	return Names{strings.TrimSuffix(partition, plainNames[PartitionID])}
}

// Of returns the name of a fixed column, given an id from PartitionID to HeadersID.
func (n Names) Of(id int) string { return n.Prefix + plainNames[id] }

// Has reports whether a name means a fixed column. Like query engines, it ignores case.
func (n Names) Has(name string) bool {
	plain, hasPrefix := strings.CutPrefix(strings.ToLower(name), n.Prefix)
	return hasPrefix && slices.Contains(plainNames[PartitionID:], plain)
}
