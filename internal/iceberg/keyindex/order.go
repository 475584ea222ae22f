package keyindex

// Arrival says where and when a record was appended.
type Arrival struct {
	Partition           int32
	Offset              int64 // matters only within a partition
	AppendMs, Timestamp int64
}

// After reports whether a record was appended later than another one. It decides which record of a key is the latest,
// for look-ups and for live tables. Partitions have no common order, so between them it is exact only to the
// millisecond.
func (a Arrival) After(other Arrival) bool {
	switch {
	case a.Partition == other.Partition:
		return a.Offset > other.Offset
	case a.AppendMs != other.AppendMs:
		return a.AppendMs > other.AppendMs
	case a.Timestamp != other.Timestamp:
		return a.Timestamp > other.Timestamp
	}
	return a.Partition > other.Partition
}
