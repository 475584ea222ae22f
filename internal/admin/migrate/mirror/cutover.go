package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/migrate"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/wait"
)

var errNotStarted = errors.New("the target has none of the topics: begin with --run")

// CutoverOptions configure a cutover.
type CutoverOptions struct {
	migrate.CutoverOptions
	Quick bool // compare only the offsets and the last records
}

// CutoverResult is what a cutover has done.
type CutoverResult struct {
	Checked []Checked     `json:"verified"`
	Topics  []TopicStatus `json:"topics"` // that this run has cut over, with their offsets at that time
	Groups  []Group       `json:"groups"`
}

// Cutover ends the move: it copies the rest, waits until the sources are no longer written to, verifies the mirrors,
// copies the last commits and makes the topics writable. It may be repeated, which also copies the commits of groups
// that were skipped.
func (m *Move) Cutover(ctx context.Context, o CutoverOptions) (*CutoverResult, error) {
	if len(m.sorted(NotStarted)) == len(m.topics) {
		return nil, errNotStarted
	}
	result := &CutoverResult{Checked: []Checked{}, Topics: []TopicStatus{}, Groups: []Group{}}
	if err := m.checkReady(ctx, o); err != nil {
		return nil, err
	}
	if len(m.sorted(CutOver)) < len(m.topics) {
		if err := m.finish(ctx, o, result); err != nil {
			return result, err
		}
	}
	if err := m.awaitWritable(ctx); err != nil {
		return result, err
	}
	late := groupFollower{m, map[commitKey]int64{}}
	if err := retry(ctx, func() error { return late.follow(ctx, m.copies(CutOver)) }); err != nil {
		return result, err
	}
	var err error
	result.Groups, err = m.groups(ctx, CutOver)
	return result, err
}

// checkReady refuses stopped topics, and groups whose commits at the source are not final.
func (m *Move) checkReady(ctx context.Context, o CutoverOptions) error {
	if err := m.stoppedError(); err != nil || o.SkipActive {
		return err
	}
	groups, err := m.groups(ctx)
	return errors.Join(err, activeGroupsError(groups))
}

func activeGroupsError(groups []Group) error {
	var active []string
	for _, g := range groups {
		if g.ActiveAtSource {
			active = append(active, g.Name)
		}
	}
	if len(active) == 0 {
		return nil
	}
	return fmt.Errorf("groups %s have members at the source, so their offsets are not final: stop them, "+
		"or pass --skip-active-groups", strings.Join(active, ", "))
}

// finish completes the mirrors and promotes them.
func (m *Move) finish(ctx context.Context, o CutoverOptions, result *CutoverResult) (err error) {
	verify := func() error {
		if err = m.Copy(ctx, false); err == nil && !o.Quick {
			result.Checked, err = m.Verify(ctx)
		}
		return err
	}
	if err := verify(); err != nil { // the slow part, before producers have to stop
		return err
	}
	if err := m.checkPromotion(ctx); err != nil {
		return err
	}
	if o.Ready != nil {
		o.Ready()
	}
	ends, err := m.awaitQuiet(ctx, o)
	if err != nil {
		return err
	}
	if err := errors.Join(verify(), m.checkReady(ctx, o)); err != nil {
		return err
	}
	if busy, err := m.busyTopics(ctx, ends); err != nil || len(busy) > 0 {
		return errors.Join(err, stillWrittenError(busy))
	}
	return m.promote(ctx, ends, result)
}

// sourceEnds holds the high watermarks of the sources.
type sourceEnds map[*partition]int64

func (m *Move) sourceEnds() sourceEnds {
	ends := sourceEnds{}
	for _, p := range m.partitions() {
		ends[p] = p.sourceHigh
	}
	return ends
}

// awaitQuiet copies until no source has had a record for o.Quiet, and none has an open transaction.
func (m *Move) awaitQuiet(ctx context.Context, o CutoverOptions) (sourceEnds, error) {
	for deadline := time.Now().Add(o.Timeout); ; {
		if err := m.Copy(ctx, false); err != nil {
			return nil, err
		}
		ends := m.sourceEnds()
		wait.Sleep(ctx, o.Quiet) // the survey checks ctx
		switch busy, err := m.busyTopics(ctx, ends); {
		case err != nil, len(busy) == 0:
			return ends, err
		case time.Now().After(deadline):
			return nil, stillWrittenError(busy)
		}
	}
}

// busyTopics lists the topics whose sources do not end at ends, or are not wholly copied.
func (m *Move) busyTopics(ctx context.Context, ends sourceEnds) (busy []string, _ error) {
	if err := errors.Join(m.survey(ctx), m.stoppedError()); err != nil {
		return nil, err
	}
	for _, t := range m.sorted(NotStarted, Mirroring) {
		if t.incomplete() || slices.ContainsFunc(t.parts, func(p *partition) bool {
			end, known := ends[p]
			return !known || end != p.sourceHigh || end != p.end.Load()
		}) {
			busy = append(busy, t.name)
		}
	}
	return busy, nil
}

func stillWrittenError(topics []string) error {
	if len(topics) == 0 {
		return nil
	}
	return fmt.Errorf("topics %s are still written to at the source, or have a transaction open: nothing was cut "+
		"over; stop the producers and repeat --cutover", strings.Join(topics, ", "))
}

var writable = map[string]string{topicconfig.MirrorEnable: "false"}

// checkPromotion has the target validate the last step.
func (m *Move) checkPromotion(ctx context.Context) error {
	for _, t := range m.sorted(Mirroring) {
		err := retry(ctx, func() error { return alter(ctx, m.o.To.Admin.ValidateAlterTopicConfigs, t.name, writable) })
		if err != nil {
			return err
		}
	}
	return nil
}

// promote makes the mirrors writable, and checks that no producer wrote to their sources meanwhile.
func (m *Move) promote(ctx context.Context, ends sourceEnds, result *CutoverResult) error {
	parts := m.partitions()
	for _, t := range m.sorted(Mirroring) {
		err := retry(ctx, func() error { return m.alter(ctx, t.name, writable) })
		if err != nil {
			return fmt.Errorf("%w; repeat --cutover", err)
		}
		status := t.status()
		t.mirror, status.State = false, CutOver
		result.Topics = append(result.Topics, status)
	}
	m.list(ctx, source, parts, kafkaadmin.HighWatermark, func(p *partition, offset int64) { p.sourceHigh = offset })
	for _, p := range parts {
		if p.sourceHigh > ends[p] {
			return fmt.Errorf("the topics are cut over, but a producer has just written to the source: topic %s, "+
				"partition %d has records from offset %d on that the target lacks", p.topic.name, p.index, ends[p])
		}
	}
	return nil
}

// awaitWritable waits until every broker of the target knows of the cutover, so that none refuses a producer.
func (m *Move) awaitWritable(ctx context.Context) error {
	topics := names(m.sorted(CutOver))
	m.writable = false
	return retry(ctx, func() error {
		if _, err := m.listTopics(ctx); err != nil {
			return err
		}
		for _, id := range m.targetBrokers {
			described, err := readSettings(ctx, m.o.To.Client.Broker(int(id)), target, topics,
				[]string{topicconfig.MirrorEnable})
			if err != nil {
				return err
			}
			for name, one := range described {
				if topicconfig.Mirror(one.values) {
					return fmt.Errorf("broker %d still has topic %s as a mirror", id, name)
				}
			}
		}
		return nil
	})
}
