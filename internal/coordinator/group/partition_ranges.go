package group

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/google/uuid"
)

// MarshalJSON returns the stored form of a set: ranges such as "0-9,12", by topic id.
func (s partitionSet) MarshalJSON() ([]byte, error) {
	ranges := make(map[uuid.UUID]string, len(s))
	for _, t := range s {
		ranges[t.Topic] = formatPartitions(t.Partitions)
	}
	return json.Marshal(ranges)
}

// UnmarshalJSON reads what MarshalJSON wrote.
func (s *partitionSet) UnmarshalJSON(stored []byte) error {
	var ranges map[uuid.UUID]string
	if err := json.Unmarshal(stored, &ranges); err != nil {
		return err
	}

	byID := make(map[uuid.UUID][]int32, len(ranges))
	for id, text := range ranges {
		partitions, err := parsePartitions(text)
		if err != nil {
			return err
		}
		byID[id] = partitions
	}
	*s = setOfTopics(byID)
	return nil
}

// formatPartitions writes ascending numbers as ranges.
func formatPartitions(partitions []int32) string {
	var b strings.Builder
	for i := 0; i < len(partitions); {
		last := i
		for last+1 < len(partitions) && partitions[last+1] == partitions[last]+1 {
			last++
		}
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(strconv.Itoa(int(partitions[i])))
		if last > i {
			b.WriteByte('-')
			b.WriteString(strconv.Itoa(int(partitions[last])))
		}
		i = last + 1
	}
	return b.String()
}

// maxPartition bounds the memory that a corrupt range can expand to.
const maxPartition = 1 << 20

func parsePartitions(text string) ([]int32, error) {
	var partitions []int32
	for part := range strings.SplitSeq(text, ",") {
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			to = from
		}
		first, err1 := strconv.ParseUint(from, 10, 31)
		last, err2 := strconv.ParseUint(to, 10, 31)
		if err1 != nil || err2 != nil || last < first || last >= maxPartition || len(partitions) >= maxPartition {
			return nil, fmt.Errorf("parse partitions %.20q", text)
		}
		partitions = append(partitions, run(int32(first), int32(last-first+1))...)
	}
	return partitions, nil
}
