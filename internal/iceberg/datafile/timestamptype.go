package datafile

import (
	"encoding/json"
	"fmt"
	"sort"

	"github.com/parquet-go/parquet-go/format"
)

// appendTimeKey names the appendTimeRows in a footer's key-value metadata, where they are stored as JSON.
const appendTimeKey = "korvet.log-append-time-rows"

// appendTimeRows lists the rows of a file whose timestamp has the type LogAppendTime, as ascending ranges [from, to) of
// positions. The type changes only with a topic's setting, so it needs no column, which every analyst would see.
type appendTimeRows [][2]int64

// add appends a range that lies after all others.
func (l *appendTimeRows) add(from, to int64) {
	if n := len(*l); n > 0 && (*l)[n-1][1] == from {
		(*l)[n-1][1] = to
		return
	}
	*l = append(*l, [2]int64{from, to})
}

func (l appendTimeRows) has(position int64) bool {
	if len(l) == 0 {
		return false
	}
	i := sort.Search(len(l), func(i int) bool { return l[i][1] > position })
	return i < len(l) && l[i][0] <= position
}

// store adds the list to the footer of a file that is not yet closed.
func (l appendTimeRows) store(footer *format.FileMetaData) {
	if len(l) > 0 {
		text, _ := json.Marshal(l) // numbers always have an encoding
		footer.KeyValueMetadata = append(footer.KeyValueMetadata, format.KeyValue{Key: appendTimeKey, Value: string(text)})
	}
}

// appendTimeRows returns the footer's list. Another writer may have copied that to a file with other positions, so only
// korvet's own files have one.
func (f *footer) appendTimeRows() (list appendTimeRows, err error) {
	if f.appendTimeText == nil || !f.byKorvet() {
		return nil, nil
	}
	if err := json.Unmarshal(f.appendTimeText, &list); err != nil {
		return nil, fmt.Errorf("%w: %s: %v", ErrCorrupt, appendTimeKey, err)
	}

	end := int64(0)
	for _, r := range list {
		if r[0] < end || r[1] <= r[0] || r[1] > f.rows {
			return nil, fmt.Errorf("%w: %s has rows %d to %d of %d", ErrCorrupt, appendTimeKey, r[0], r[1], f.rows)
		}
		end = r[1]
	}
	return list, nil
}
