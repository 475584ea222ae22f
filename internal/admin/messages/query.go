package messages

// Position is where a read starts or ends in each partition. The zero value is the beginning. A position outside the
// log moves to its nearer end.
type Position struct {
	kind    positionKind
	value   int64
	offsets map[int32]int64
}

type positionKind int

const (
	byOffset positionKind = iota
	byTime
	fromEnd
	byPartition
)

// AtOffset starts at an offset.
func AtOffset(offset int64) Position { return Position{kind: byOffset, value: offset} }

// AtTime starts at the first record whose timestamp is at least ms.
func AtTime(ms int64) Position { return Position{kind: byTime, value: ms} }

// BeforeEnd starts n records before the end.
func BeforeEnd(n int64) Position { return Position{kind: fromEnd, value: n} }

// Resume continues at the Progress.Next of an earlier read.
func Resume(next map[int32]int64) Position { return Position{kind: byPartition, offsets: next} }

// Before reports whether p may come before q. It does not if both are offsets or both are times, and q is not later.
func (p Position) Before(q Position) bool { return p.kind != q.kind || p.value < q.value }

// Query selects records. A limit of 0 means none.
type Query struct {
	Topic       string
	Partitions  []int32 // empty: all
	From        Position
	Until       *Position // optional: AtOffset or AtTime of the first record to leave out; not with Follow
	Follow      bool      // wait for new records instead of stopping at the current end
	Uncommitted bool      // include open and aborted transactions
	Filter      Filter
	Decoder     *Decoder // optional; lets Filter also search decoded keys and values

	Limit      int64 // matching records
	MaxScanned int64 // records examined
	MaxBytes   int64 // their Size

	OnProgress func(Progress) // optional; called before each round of fetches, without Next
}

// Progress reports how far a read has come.
type Progress struct {
	Matched int64           `json:"matched"`
	Scanned int64           `json:"scanned"`
	Bytes   int64           `json:"scanned_bytes"`
	AtEnd   bool            `json:"at_end"` // no records remain
	Next    map[int32]int64 `json:"-"`      // the first unexamined offset of each partition
}

func (q *Query) exhausted(p *Progress) bool {
	reached := func(n, limit int64) bool { return limit > 0 && n >= limit }
	return reached(p.Matched, q.Limit) || reached(p.Scanned, q.MaxScanned) || reached(p.Bytes, q.MaxBytes)
}
