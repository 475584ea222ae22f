package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/migrate"
)

var errNotStarted = errors.New("the target has none of the topics: begin with --run")

// CutoverOptions configure a cutover.
type CutoverOptions struct {
	migrate.CutoverOptions
	Quick bool // compare only the offsets and the last records
}

// CutoverResult is what a cutover has done.
type CutoverResult struct {
	Checked  []Checked     `json:"verified"`
	Topics   []TopicStatus `json:"topics"` // that this run has cut over, with their offsets at that time
	Groups   []Group       `json:"groups"`
	NotMoved []string      `json:"not_moved"` // see Move.HistoryLeft
}

// Cutover ends the move: it copies the rest, waits until the sources are no longer written to, verifies the mirrors,
// copies the last commits and makes the topics writable. It may be repeated, which also copies the commits of groups
// that were skipped.
func (m *Move) Cutover(ctx context.Context, o CutoverOptions) (*CutoverResult, error) {
	if len(m.sorted(NotStarted)) == len(m.topics) {
		return nil, errNotStarted
	}
	result := &CutoverResult{Checked: []Checked{}, Topics: []TopicStatus{}, Groups: []Group{}}
	result.NotMoved = m.HistoryLeft(ctx)
	for _, left := range result.NotMoved { // before the producers have to stop
		m.notices.add(left, "warning: %s", left)
	}

	c := &cutover{move: m, o: o}
	if err := c.checkReady(ctx); err != nil {
		return nil, err
	}
	if len(m.sorted(CutOver)) < len(m.topics) {
		if err := c.finish(ctx, result); err != nil {
			return result, err
		}
	}
	if err := c.awaitWritable(ctx); err != nil {
		return result, err
	}
	late := groupFollower{m.clusters, map[commitKey]int64{}}
	if err := migrate.RetryStep(ctx, func() error { return late.follow(ctx, m.copies(CutOver)) }); err != nil {
		return result, err
	}
	var err error
	result.Groups, err = m.groups(ctx, CutOver)
	return result, err
}

// cutover holds the steps of one call of Cutover.
type cutover struct {
	move *Move
	o    CutoverOptions
}

// checkReady refuses stopped topics, and groups whose commits at the source are not final.
func (c *cutover) checkReady(ctx context.Context) error {
	if err := c.move.stoppedError(); err != nil || c.o.SkipActive {
		return err
	}
	groups, err := c.move.groups(ctx)
	return errors.Join(err, activeGroupsError(groups))
}

// activeAtSource names the groups that have members at the source.
func activeAtSource(groups []Group) (active []string) {
	for _, g := range groups {
		if g.ActiveAtSource {
			active = append(active, g.Name)
		}
	}
	return active
}

func activeGroupsError(groups []Group) error {
	active := activeAtSource(groups)
	if len(active) == 0 {
		return nil
	}
	return fmt.Errorf("groups %s have members at the source, so their offsets are not final: stop them, "+
		"or pass --skip-active-groups", strings.Join(active, ", "))
}

// finish completes the mirrors and promotes them.
func (c *cutover) finish(ctx context.Context, result *CutoverResult) error {
	if err := c.copyAndVerify(ctx, result); err != nil { // the slow part, before producers have to stop
		return err
	}
	if err := c.checkPromotion(ctx); err != nil {
		return err
	}
	if c.o.Ready != nil {
		c.o.Ready()
	}
	ends, err := c.awaitQuiet(ctx)
	if err != nil {
		return err
	}
	if err := errors.Join(c.copyAndVerify(ctx, result), c.checkReady(ctx)); err != nil {
		return err
	}
	if busy, err := c.busyTopics(ctx, ends); err != nil || len(busy) > 0 {
		return errors.Join(err, stillWrittenError(busy))
	}
	return c.promote(ctx, ends, result)
}

func (c *cutover) copyAndVerify(ctx context.Context, result *CutoverResult) error {
	err := c.move.Copy(ctx, false)
	if err != nil || c.o.Quick {
		return err
	}
	result.Checked, err = c.move.Verify(ctx)
	return err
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

// awaitQuiet copies until no source has had a record for the quiet time, and none has an open transaction.
func (c *cutover) awaitQuiet(ctx context.Context) (sourceEnds, error) {
	var ends sourceEnds
	catchUp := func() error {
		err := c.move.Copy(ctx, false)
		ends = c.move.sourceEnds()
		return err
	}
	listBusy := func() ([]string, error) { return c.busyTopics(ctx, ends) }

	busy, err := migrate.AwaitQuiet(ctx, c.o.CutoverOptions, catchUp, listBusy)
	return ends, cmp.Or(err, stillWrittenError(busy))
}

// busyTopics lists the topics whose sources do not end at ends, or are not wholly copied.
func (c *cutover) busyTopics(ctx context.Context, ends sourceEnds) (busy []string, _ error) {
	if err := errors.Join(c.move.survey(ctx), c.move.stoppedError()); err != nil {
		return nil, err
	}
	isBusy := func(p *partition) bool {
		end, known := ends[p]
		return !known || end != p.sourceHigh || end != p.end.Load()
	}
	for _, t := range c.move.sorted(NotStarted, Mirroring) {
		if t.incomplete() || slices.ContainsFunc(t.parts, isBusy) {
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
func (c *cutover) checkPromotion(ctx context.Context) error {
	validate := c.move.clusters[target].Admin.ValidateAlterTopicConfigs
	for _, t := range c.move.sorted(Mirroring) {
		err := migrate.RetryStep(ctx, func() error { return alter(ctx, validate, t.name, writable) })
		if err != nil {
			return err
		}
	}
	return nil
}

// promote makes the mirrors writable, and checks that no producer wrote to their sources meanwhile.
func (c *cutover) promote(ctx context.Context, ends sourceEnds, result *CutoverResult) error {
	parts := c.move.partitions()
	for _, t := range c.move.sorted(Mirroring) {
		err := migrate.RetryStep(ctx, func() error { return c.move.clusters.alter(ctx, t.name, writable) })
		if err != nil {
			return fmt.Errorf("%w; repeat --cutover", err)
		}
		status := t.status()
		status.State = CutOver
		t.mirror = false
		result.Topics = append(result.Topics, status)
	}
	c.move.clusters.list(ctx, source, parts, kafkaadmin.HighWatermark, (*partition).setSourceHigh)
	for _, p := range parts {
		if p.sourceHigh > ends[p] {
			return fmt.Errorf("the topics are cut over, but a producer has just written to the source: topic %s, "+
				"partition %d has records from offset %d on that the target lacks", p.topic.name, p.index, ends[p])
		}
	}
	return nil
}

// awaitWritable waits until every broker of the target knows of the cutover, so that none refuses a producer.
func (c *cutover) awaitWritable(ctx context.Context) error {
	topics := names(c.move.sorted(CutOver))
	c.move.writable = false
	return migrate.RetryStep(ctx, func() error {
		if _, err := c.move.listTopics(ctx); err != nil {
			return err
		}
		for _, id := range c.move.targetBrokers {
			described, err := readSettings(ctx, c.move.o.To.Client.Broker(int(id)), target, topics,
				[]string{topicconfig.MirrorEnable})
			if err != nil {
				return err
			}
			for name, one := range described {
				if topicconfig.Mirror(one.Values) {
					return fmt.Errorf("broker %d still has topic %s as a mirror", id, name)
				}
			}
		}
		return nil
	})
}
