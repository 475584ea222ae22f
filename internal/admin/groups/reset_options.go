package groups

import "github.com/korvet-io/korvet/internal/admin/kafkaadmin"

// Strategy decides the new offsets of a reset. The values are the option names of kafka-consumer-groups.
type Strategy string

// The strategies.
const (
	ToEarliest Strategy = "to-earliest"
	ToLatest   Strategy = "to-latest"
	ToCurrent  Strategy = "to-current"
	ToOffset   Strategy = "to-offset"
	ToDatetime Strategy = "to-datetime"
	ShiftBy    Strategy = "shift-by"
	FromPlan   Strategy = "from-file"
)

// ResetOptions describe a reset.
type ResetOptions struct {
	Selections []kafkaadmin.Selection
	AllTopics  bool // the topics in which the group has committed, instead of Selections
	Execute    bool // false: a dry run

	Strategy Strategy
	Offset   int64 // for ToOffset
	Shift    int64 // for ShiftBy
	Time     int64 // for ToDatetime, in Unix milliseconds
	Plan     Plan  // for FromPlan; it also selects the partitions
	Share    bool  // a group that does not exist becomes a share group
}

// isRelative reports whether the new offsets follow from the committed ones.
func (s Strategy) isRelative() bool { return s == ShiftBy || s == ToCurrent }

// NewOffset is one partition of a reset.
type NewOffset struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed *int64 `json:"current_offset"` // nil: nothing is committed
	Offset    int64  `json:"new_offset"`
	Note      string `json:"note,omitempty"` // why the offset differs from the requested one
}
