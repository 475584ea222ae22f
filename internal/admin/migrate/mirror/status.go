package mirror

import (
	"context"
	"math"
	"time"
)

// Progress is the progress of one run.
type Progress struct {
	Topics  int   `json:"topics"`  // that are being mirrored
	Records int64 `json:"records"` // copied by this run
	Bytes   int64 `json:"bytes"`
	Behind  int64 `json:"behind"` // offsets of the source that are still to be copied
	// SecondsLeft estimates when the copy will have caught up. It is nil if the copy is not gaining on the source.
	SecondsLeft *int64 `json:"seconds_left"`
	Waiting     string `json:"waiting,omitempty"` // a failure that is being retried
}

// reporter holds the last report.
type reporter struct {
	last Progress
	at   time.Time
}

// Progress returns this run's progress.
func (m *Move) Progress() Progress {
	p := Progress{Topics: len(m.sorted(Mirroring)), Records: m.records.Load(), Bytes: m.bytes.Load(), Behind: m.behind()}
	p.SecondsLeft = secondsLeft(m.reports.last.Behind, p.Behind, time.Since(m.reports.at))
	if m.waiting != nil {
		p.Waiting = m.waiting.Error()
	}
	return p
}

func (m *Move) behind() (offsets int64) {
	for _, p := range m.partitions() {
		offsets += p.behind()
	}
	return offsets
}

// secondsLeft extrapolates from how far a copy was behind at two times.
func secondsLeft(before, now int64, between time.Duration) *int64 {
	switch {
	case now == 0:
		return new(int64(0))
	case now >= before:
		return nil
	}
	return new(int64(math.Ceil(min(float64(now)/float64(before-now)*between.Seconds(), math.MaxInt32))))
}

// report calls OnProgress if the progress has changed, either now or once ReportEvery has passed.
func (m *Move) report(now bool) {
	r := &m.reports
	if m.o.OnProgress == nil || !now && time.Since(r.at) < m.o.ReportEvery {
		return
	}
	p := m.Progress()
	if r.at.IsZero() || p.Records != r.last.Records || p.Behind != r.last.Behind || p.Topics != r.last.Topics ||
		p.Waiting != r.last.Waiting {
		m.o.OnProgress(p)
	}
	r.last, r.at = p, time.Now()
}

// Status is the state of a move, as both clusters show it.
type Status struct {
	Topics      []TopicStatus `json:"topics"`
	Groups      []Group       `json:"groups"`
	Behind      int64         `json:"behind"`
	SecondsLeft *int64        `json:"seconds_left"` // as in Progress
}

// TopicStatus is the state of one topic. Only a mirror has offsets.
type TopicStatus struct {
	Topic      string            `json:"topic"`
	State      State             `json:"state"`
	Problem    string            `json:"problem,omitempty"`
	Behind     int64             `json:"behind"`
	Partitions []PartitionStatus `json:"partitions"`
}

// PartitionStatus holds a partition's offsets on both sides.
type PartitionStatus struct {
	Partition   int32 `json:"partition"`
	SourceStart int64 `json:"source_start"`
	SourceEnd   int64 `json:"source_end"` // the last stable offset
	TargetStart int64 `json:"target_start"`
	TargetEnd   int64 `json:"target_end"`
}

// Status reads the state of the move. If the copy is behind, it reads the offsets again after a pause, to estimate the
// time left.
func (m *Move) Status(ctx context.Context, pause time.Duration) (*Status, error) {
	if err := m.survey(ctx); err != nil {
		return nil, err
	}
	before, began := m.behind(), time.Now()
	if before > 0 {
		_ = sleep(ctx, pause) // the survey checks ctx
		if err := m.survey(ctx); err != nil {
			return nil, err
		}
	}
	s := &Status{Behind: m.behind()}
	s.SecondsLeft = secondsLeft(before, s.Behind, time.Since(began))
	for _, t := range m.sorted() {
		s.Topics = append(s.Topics, t.status())
	}
	var err error
	s.Groups, err = m.groups(ctx, Mirroring, CutOver)
	return s, err
}

func (t *topic) status() TopicStatus {
	s := TopicStatus{Topic: t.name, State: t.state(), Partitions: []PartitionStatus{}}
	if s.State == Stopped {
		s.Problem = t.problem().Error()
	}
	if s.State != Mirroring {
		return s
	}
	for _, p := range t.onTarget() {
		s.Behind += p.behind()
		s.Partitions = append(s.Partitions, PartitionStatus{
			Partition: p.index, SourceStart: p.sourceStart.Load(), SourceEnd: p.sourceStable.Load(),
			TargetStart: p.start.Load(), TargetEnd: p.end.Load(),
		})
	}
	return s
}

// groups reads the groups of the topics in the given states.
func (m *Move) groups(ctx context.Context, states ...State) (groups []Group, err error) {
	err = retry(ctx, func() error {
		groups, err = m.readGroups(ctx, m.copies(states...))
		return err
	})
	return groups, err
}

// copies is sorted for the followers' functions, which take copies.
func (m *Move) copies(states ...State) (list []topic) {
	for _, t := range m.sorted(states...) {
		list = append(list, *t)
	}
	return list
}
