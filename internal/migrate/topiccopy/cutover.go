package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
)

// CutoverResult is what a cutover has done.
type CutoverResult struct {
	Source  string        `json:"source"`
	Target  string        `json:"target"`
	At      time.Time     `json:"at,omitzero"` // zero if the cutover did not happen
	Records int64         `json:"records"`     // copied by this run
	Checked []Checked     `json:"partitions,omitempty"`
	Groups  []GroupResult `json:"groups"`
}

// Cutover ends a migration: it copies the remaining records, waits until the source is no longer written to, verifies
// the target, and commits each group's translated offsets. Until it journals the Cutover entry, clients can keep using
// the source. After that, producers may write to the target. Repeating a cutover translates the groups that were
// skipped.
func (m *Migration) Cutover(ctx context.Context, o migrate.CutoverOptions) (*CutoverResult, error) {
	result := &CutoverResult{Source: m.source.Name, Target: m.target.Name, Groups: []GroupResult{}}
	if m.state.cutover == nil {
		if err := m.refuseActive(ctx, o); err != nil {
			return nil, err
		}
		checked, err := m.finishCopy(ctx, o)
		result.Checked = checked
		if err != nil {
			return result, err
		}
	}
	result.At, result.Records = m.state.cutover.At, m.done.Records
	groups, err := groupsOf(ctx, m.o.From, m.source.Name)
	if err != nil {
		return result, err
	}
	result.Groups, err = m.translateGroups(ctx, groups)
	if o.SkipActive {
		err = m.inactiveGroupErrors(result.Groups, groups)
	}
	return result, err
}

// inactiveGroupErrors joins the errors of the groups without members.
func (m *Migration) inactiveGroupErrors(results []GroupResult, groups []GroupPosition) error {
	var problems []error
	for i, r := range results {
		if r.err != nil && !groups[i].Active() {
			problems = append(problems, r.err)
		}
	}
	return errors.Join(problems...)
}

// refuseActive returns an error that names the source's groups that still have members.
func (m *Migration) refuseActive(ctx context.Context, o migrate.CutoverOptions) error {
	groups, err := groupsOf(ctx, m.o.From, m.source.Name)
	if err != nil || o.SkipActive {
		return err
	}
	var active []string
	for _, g := range groups {
		if g.Active() {
			active = append(active, g.Name)
		}
	}
	if len(active) > 0 {
		return fmt.Errorf("groups %s have members, so their offsets cannot be committed: stop them, "+
			"or pass --skip-active-groups", strings.Join(active, ", "))
	}
	return nil
}

// finishCopy copies and verifies until the source is idle and fully copied, and then journals the cutover.
func (m *Migration) finishCopy(ctx context.Context, o migrate.CutoverOptions) ([]Checked, error) {
	v, err := newVerifier(ctx, m.o.From, m.o.To, m.source, m.target, m.journal.topic)
	if err != nil {
		return nil, err
	}
	v.lost, err = newLostKeys(ctx, m.o.From, m.source)
	if err != nil {
		return nil, err
	}
	if err := m.Copy(ctx, false); err != nil {
		return nil, err
	}
	if err := v.advance(ctx); err != nil { // do the slow verification before producers have to stop
		return nil, err
	}
	if o.Ready != nil {
		o.Ready()
	}
	if err := m.awaitQuiet(ctx, o); err != nil {
		return nil, err
	}
	if err := v.advance(ctx); err != nil {
		return nil, err
	}
	if err := v.state.settleAll(m.ends); err != nil {
		return nil, err
	}
	checked, err := v.result()
	if err != nil {
		return checked, err
	}
	ends, err := listOffsets(ctx, m.o.From, m.source, kafkaadmin.HighWatermark)
	if err != nil {
		return checked, err
	}
	if behind := m.behindPartitions(ends); len(behind) > 0 {
		return checked, m.stillWrittenError(behind)
	}
	if err := m.checkLostKeys(ctx, v.lost); err != nil {
		return checked, err
	}
	return checked, m.record(ctx, Entry{Cutover: &Cutover{
		Source: slices.Clone(m.state.pos), Target: slices.Clone(m.ends), At: time.Now().UTC(),
	}})
}

// awaitQuiet copies until the source has had no new records for o.Quiet and has no open transaction.
func (m *Migration) awaitQuiet(ctx context.Context, o migrate.CutoverOptions) error {
	catchUp := func() error { return m.Copy(ctx, false) }
	listBusy := func() ([]int32, error) { return m.busyPartitions(ctx) }

	busy, err := migrate.AwaitQuiet(ctx, o, catchUp, listBusy)
	if len(busy) > 0 {
		return m.stillWrittenError(busy)
	}
	return err
}

// busyPartitions checks that the source is still the same topic, and lists its partitions that are not wholly copied.
func (m *Migration) busyPartitions(ctx context.Context) ([]int32, error) {
	fresh, err := lookUpKnown(ctx, m.o.From, m.source.Name)
	if err != nil {
		return nil, err
	}
	m.source = fresh
	if err := m.checkSource(); err != nil {
		return nil, err
	}

	ends, err := listOffsets(ctx, m.o.From, m.source, kafkaadmin.HighWatermark)
	return m.behindPartitions(ends), err
}

func (m *Migration) stillWrittenError(behind []int32) error {
	return fmt.Errorf("partitions %v of %s are still written to, or have a transaction open: nothing was cut over; "+
		"stop the producers and repeat --cutover", behind, m.source.Name)
}

// behindPartitions lists the source partitions whose end is above what was copied.
func (m *Migration) behindPartitions(ends []int64) []int32 {
	var list []int32
	for p, end := range ends {
		if end > m.state.pos[p] {
			list = append(list, int32(p))
		}
	}
	return list
}
