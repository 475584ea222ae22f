package result

// The states of a query that has not ended.
const (
	StateWaiting   = "waiting"
	StateRunning   = "running"
	StateThrottled = "throttled"
)

// Running describes a query that has not ended.
type Running struct {
	ID          string `json:"id"`
	Broker      int32  `json:"broker"`
	User        string `json:"user"`
	Address     string `json:"address"`
	State       string `json:"state" doc:"waiting, running, or throttled by a quota."`
	Query       string `json:"query" doc:"The first 1,000 characters. Parameters are not shown."`
	AgeMs       int64  `json:"age_ms"`
	CPUMs       int64  `json:"cpu_ms"`
	MemoryBytes int64  `json:"memory_bytes"`
	SpillBytes  int64  `json:"spill_bytes"`
}
