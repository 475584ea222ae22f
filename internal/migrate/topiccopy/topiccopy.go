// Package topiccopy copies a topic to a new one with a different partition count or different settings, and translates
// the offsets of consumer groups. It uses only the Kafka protocol.
//
// It copies in rounds. A round reads from all source partitions, records in the journal which records it will append
// where (Round), and then sends at most one batch to each target partition. As the target's only writer, it knows the
// offsets in advance and uses them as the producer's sequence numbers. A batch is therefore appended at its planned
// offset or not at all, and only once, no matter which run sends it or how late. After a crash, the journal and the
// target's end offsets show exactly what was copied, and the journal maps every source offset to a target offset.
package topiccopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
)

// Options describe a migration.
type Options struct {
	From, To    *migrate.Cluster // may be the same
	Source      string
	Target      string
	Partitions  int32                  // of the target; 0: as many as the source has
	Configs     map[string]*string     // settings of the target that differ from the source's own
	AppendTime  bool                   // allow a target that replaces timestamps by the time of the append
	Follow      time.Duration          // how long a fetch waits for new records
	ReportEvery time.Duration          // minimum time between calls of OnProgress
	OnProgress  func(migrate.Progress) // may be nil
}

// Migration is a migration that this process performs.
type Migration struct {
	o        Options
	source   *topic
	target   *topic
	journal  *journal
	state    *state
	place    *placer
	limit    int     // the target's max.message.bytes
	ends     []int64 // of the target
	queues   []*queue
	done     migrate.Progress
	reporter migrate.Reporter[migrate.Progress]
}

// Open starts a migration or takes over an existing one, fencing its previous run. It first sends any batches that are
// in the journal but not in the target.
func Open(ctx context.Context, o Options) (*Migration, error) {
	m := &Migration{o: o}
	m.reporter = migrate.Reporter[migrate.Progress]{
		Measure: m.Progress, OnProgress: o.OnProgress, Every: o.ReportEvery, LastAt: time.Now(),
	}

	var err error
	m.source, err = lookUp(ctx, o.From, o.Source)
	if err != nil {
		return nil, err
	}
	m.journal, err = openJournal(ctx, o.To, o.Target)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		if err := m.checkFresh(ctx); err != nil {
			return nil, err
		}
		m.journal, err = createJournal(ctx, o.To, o.Target)
	}
	if err != nil {
		return nil, err
	}
	m.state = newState(func(intent) error { return nil })
	run := Run{Nonce: uuid.NewString(), At: time.Now().UTC()}
	if err := m.journal.takeOver(ctx, run, m.state.apply); err != nil {
		return nil, err
	}
	if err := m.prepare(ctx); err != nil {
		return nil, err
	}
	return m, nil
}

// abandon removes the journal of a migration that has no target yet, so that the next run can start over with different
// settings. It keeps the journal if another run has taken over.
func (m *Migration) abandon(ctx context.Context) error {
	if m.state.targetID != "" || ctx.Err() != nil {
		return nil
	}
	if takenOver, err := m.journal.takenOver(ctx); takenOver || err != nil {
		return nil // the other run will use or remove the journal
	}
	return m.journal.remove(ctx)
}

// prepare brings the target in line with the journal.
func (m *Migration) prepare(ctx context.Context) error {
	if m.state.begin == nil {
		if err := m.begin(ctx); err != nil {
			return err
		}
	}
	if err := m.checkSource(); err != nil {
		return err
	}
	if err := m.openTarget(ctx); err != nil {
		return errors.Join(err, m.abandon(ctx))
	}
	for p, pos := range m.state.pos {
		m.queues = append(m.queues, &queue{partition: int32(p), from: pos, next: pos})
	}
	if m.state.cutover != nil {
		return nil
	}
	if err := m.checkTimestamps(ctx); err != nil {
		return err
	}
	return m.resume(ctx)
}

// begin journals what is being migrated.
func (m *Migration) begin(ctx context.Context) error {
	starts, err := listOffsets(ctx, m.o.From, m.source, kafkaadmin.LogStart)
	if err != nil {
		return err
	}
	return m.record(ctx, Entry{Begin: &Begin{
		Format: formatVersion, Source: m.source.Name, SourceID: m.source.IDText(), Target: m.o.Target,
		Partitions: m.targetPartitions(), Starts: starts,
	}})
}

// record appends an entry to the journal and applies it to the state.
func (m *Migration) record(ctx context.Context, e Entry) error {
	at := m.journal.next
	if err := m.journal.append(ctx, e); err != nil {
		return err
	}
	return m.state.apply(at, e)
}

// checkSource checks that the journal belongs to this source and these options.
func (m *Migration) checkSource() error {
	b := m.state.begin
	switch {
	case b.Source != m.source.Name:
		return fmt.Errorf("%s is the target of a migration from %s, not from %s", b.Target, b.Source, m.source.Name)
	case b.SourceID != m.source.IDText():
		return fmt.Errorf("topic %s was deleted and created again since the migration began: its id is %s, not %s",
			b.Source, m.source.IDText(), b.SourceID)
	case len(m.source.Leaders) != len(b.Starts):
		return fmt.Errorf("topic %s has %d partitions now, and had %d when the migration began: delete %s and %s, "+
			"and start again", b.Source, len(m.source.Leaders), len(b.Starts), b.Target, JournalName(b.Target))
	case m.o.Partitions != 0 && m.o.Partitions != b.Partitions:
		return fmt.Errorf("the migration has begun with %d partitions, not %d", b.Partitions, m.o.Partitions)
	}
	return nil
}

// checkFresh checks that a migration without a journal can start: the target must be creatable, or exist and be empty.
func (m *Migration) checkFresh(ctx context.Context) error {
	t, err := lookUp(ctx, m.o.To, m.o.Target)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return m.create(ctx, migrate.ValidateOnly, m.targetPartitions())
	}
	if err != nil {
		return err
	}
	return m.checkEmpty(ctx, t, m.targetPartitions())
}

// targetPartitions returns the target's partition count.
func (m *Migration) targetPartitions() int32 {
	if m.o.Partitions > 0 {
		return m.o.Partitions
	}
	return int32(len(m.source.Leaders))
}

// checkEmpty checks that an existing topic can be the target.
func (m *Migration) checkEmpty(ctx context.Context, t *topic, partitions int32) error {
	if int32(len(t.Leaders)) != partitions {
		return fmt.Errorf("topic %s exists with %d partitions, not %d: choose another name, or pass --partitions %d", t.Name,
			len(t.Leaders), partitions, len(t.Leaders))
	}
	ends, err := listOffsets(ctx, m.o.To, t, kafkaadmin.LastStable)
	if err != nil {
		return err
	}
	if slices.Max(ends) > 0 {
		return fmt.Errorf("topic %s holds records, or once did, that are not from a migration: "+
			"choose another name, or delete it if nobody needs them", t.Name)
	}
	return nil
}

// openTarget creates the target, or finds the one that the journal names.
func (m *Migration) openTarget(ctx context.Context) error {
	known := m.state.targetID
	find := lookUp
	if known != "" {
		find = lookUpKnown
	}

	t, err := find(ctx, m.o.To, m.o.Target)
	missing := errors.Is(err, kerr.UnknownTopicOrPartition)
	switch {
	case err != nil && !missing:
		return err
	case missing && known != "":
		return fmt.Errorf("topic %s was deleted: delete %s, too, and start again", m.o.Target, JournalName(m.o.Target))
	case known != "" && known != t.IDText():
		return fmt.Errorf("topic %s was deleted and created again: delete it and %s, and start again", m.o.Target,
			JournalName(m.o.Target))
	case known == "":
		t, err = m.makeTarget(ctx, t)
		if err != nil {
			return err
		}
	}
	m.target = t
	m.place = newPlacer(len(m.source.Leaders), len(t.Leaders))
	settings, err := readSettings(ctx, m.o.To, m.o.Target)
	if err != nil {
		return err
	}
	m.limit, err = strconv.Atoi(settings.Values["max.message.bytes"])
	if err != nil {
		return fmt.Errorf("read max.message.bytes of %s: %w", m.o.Target, err)
	}
	return nil
}

// create creates the target or validates its creation. Errors include the broker's message.
func (m *Migration) create(ctx context.Context, mode migrate.CreateMode, partitions int32) error {
	configs, _, err := m.targetConfigs(ctx)
	if err != nil {
		return err
	}

	target := migrate.NewTopic{Name: m.o.Target, Partitions: partitions, Configs: configs}
	results, err := m.o.To.CreateTopics(ctx, mode, target)
	result := results[target.Name]
	switch err := cmp.Or(err, result.Err); {
	case err == nil:
		return nil
	case result.Message != "":
		return fmt.Errorf("create topic %s: %s: %w", target.Name, result.Message, err)
	default:
		return fmt.Errorf("create topic %s: %w", target.Name, err)
	}
}

// makeTarget creates the target unless an empty one exists, and journals its id.
func (m *Migration) makeTarget(ctx context.Context, t *topic) (*topic, error) {
	if t == nil {
		// A delayed request from a crashed run may have created it meanwhile.
		err := m.create(ctx, migrate.Create, m.state.begin.Partitions)
		if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return nil, err
		}
		t, err = lookUpKnown(ctx, m.o.To, m.o.Target)
		if err != nil {
			return nil, err
		}
	}
	if err := m.checkEmpty(ctx, t, m.state.begin.Partitions); err != nil {
		return nil, err
	}
	return t, m.record(ctx, Entry{Target: &Created{ID: t.IDText()}})
}
