package checker

import (
	"fmt"
	"maps"
	"slices"
)

// Kinds of faults of share groups.
const (
	Unprocessed Kind = "unprocessed" // the group finished a record that no member accepted or rejected
	Repeated    Kind = "repeated"    // a record was delivered after its acknowledgement had been confirmed
)

// Delivery is a record that a member of a share group acquired.
type Delivery struct {
	Partition int32
	Entry
	Count int16 // as the broker reported it
	// Requested is the logical time before the fetch was sent. A response can be delayed, so its arrival proves nothing.
	Requested int64
}

// Verdict is an attempt to accept or reject a record.
type Verdict struct {
	Partition int32
	Offset    int64
	Confirmed int64 // the logical time after the broker confirmed it, or 0
}

// QueueRun is the history of a share group that has reached the end of its topic.
type QueueRun struct {
	DeliveryLimit int16
	Deliveries    []Delivery
	Verdicts      []Verdict
}

// QueueReport is the result of checking a QueueRun.
type QueueReport struct {
	Faults                            []Fault
	Records, Deliveries, Redeliveries int
}

// OK reports whether there are no faults.
func (r QueueReport) OK() bool { return len(r.Faults) == 0 }

func (r QueueReport) String() string {
	return fmt.Sprintf("%d records, %d deliveries, %d of them repeated before a verdict; %d faults %v",
		r.Records, r.Deliveries, r.Redeliveries, len(r.Faults), r.Faults[:min(len(r.Faults), 10)])
}

// CheckQueue compares a share group's history with the final log, which may be compacted.
func CheckQueue(run QueueRun, final map[int32][]Entry) QueueReport {
	type position struct {
		partition int32
		offset    int64
	}
	report, confirmed := QueueReport{Deliveries: len(run.Deliveries)}, map[position]int64{}
	add := func(kind Kind, partition int32, e Entry, detail string) {
		report.Faults = append(report.Faults, Fault{kind, partition, e.Offset, e.ID, detail})
	}
	for _, v := range run.Verdicts {
		if at := (position{v.Partition, v.Offset}); confirmed[at] == 0 || v.Confirmed > 0 && v.Confirmed < confirmed[at] {
			confirmed[at] = v.Confirmed
		}
	}
	deliveries := map[position][]Delivery{}
	for _, d := range run.Deliveries {
		at := position{d.Partition, d.Offset}
		if deliveries[at] = append(deliveries[at], d); confirmed[at] > 0 && confirmed[at] < d.Requested {
			add(Repeated, d.Partition, d.Entry, fmt.Sprintf("confirmed at %d, fetched at %d", confirmed[at], d.Requested))
		} else if len(deliveries[at]) > 1 {
			report.Redeliveries++
		}
	}
	for _, partition := range slices.Sorted(maps.Keys(final)) {
		for _, e := range final[partition] {
			report.Records++
			at := position{partition, e.Offset}
			_, finished := confirmed[at]
			for _, d := range deliveries[at] {
				if finished = finished || d.Count >= run.DeliveryLimit; d.Entry != e {
					add(LiveChanged, partition, e, fmt.Sprintf("delivered as %+v", d.Entry))
				}
			}
			if !finished {
				add(Unprocessed, partition, e, fmt.Sprintf("after %d deliveries", len(deliveries[at])))
			}
		}
	}
	return report
}
