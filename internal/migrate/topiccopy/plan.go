package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
)

// Plan is what a migration would do.
type Plan struct {
	Source     string            `json:"source"`
	Target     string            `json:"target"`
	Exists     bool              `json:"target_exists"`
	Partitions int32             `json:"target_partitions"`
	Configs    map[string]string `json:"target_configs"` // its overrides
	Changed    []string          `json:"changed"`        // names of the settings that differ from the source's
	Read       bool              `json:"read"`           // whether the source was read; otherwise counts are estimates
	From       []SourcePlan      `json:"partitions"`
	Groups     []GroupPosition   `json:"groups"`
	migrate.Findings
}

// SourcePlan is a partition of the source.
type SourcePlan struct {
	Partition int32 `json:"partition"`
	Start     int64 `json:"start"`
	End       int64 `json:"end"`
	Records   int64 `json:"records"` // if the source was not read: end minus start
	Bytes     int64 `json:"bytes"`   // of keys, values and headers; if not read: the broker's figure, or -1
}

// MakePlan reports what a migration would do, and changes nothing. With read it reads the whole source, to count
// records and to find those that the target would reject.
func MakePlan(ctx context.Context, o Options, read bool) (*Plan, error) {
	m := &Migration{o: o}
	var err error
	m.source, err = lookUp(ctx, o.From, o.Source)
	if err != nil {
		return nil, err
	}
	p := &Plan{
		Source: o.Source, Target: o.Target, Read: read, Changed: []string{}, Findings: migrate.NewFindings(),
	}
	p.Partitions = m.targetPartitions()
	values, err := p.target(ctx, m)
	if err != nil {
		return nil, err
	}
	if values["message.timestamp.type"] == logAppendTime && !o.AppendTime {
		p.Problemf("message.timestamp.type=LogAppendTime: " +
			"all records would get the time of the migration; change it with --config, or pass --allow-log-append-time")
	}
	if err := m.checkAppendHeader(ctx, values); err != nil {
		p.Problemf("%v", err)
	}
	if int(p.Partitions) != len(m.source.Leaders) {
		p.Notef("the number of partitions changes: records are partitioned by key, " +
			"each key keeps its order, and groups read some records again")
	}
	if err := p.partitions(ctx, m, values); err != nil {
		return nil, err
	}
	p.Groups, err = groupsOf(ctx, o.From, o.Source)
	if err != nil {
		return nil, err
	}
	for _, g := range p.Groups {
		if g.Active() {
			p.Notef("group %s is %s: its members must stop before the cutover", g.Name,
				g.State)
		}
	}
	return p, nil
}

// target fills in the target's settings and problems. It returns the effective settings that the target has or would
// get.
func (p *Plan) target(ctx context.Context, m *Migration) (map[string]string, error) {
	if _, err := openJournal(ctx, m.o.To, m.o.Target); err == nil {
		p.Notef("the migration has begun: --run resumes it, and --status shows its progress")
	} else if !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, err
	} else if err := m.checkFresh(ctx); err != nil {
		p.Problemf("%v", err)
	}
	source, err := readSettings(ctx, m.o.From, m.source.Name)
	if err != nil {
		return nil, err
	}
	t, err := lookUp(ctx, m.o.To, m.o.Target)
	if err == nil {
		p.Exists = true
		p.Partitions = int32(len(t.Leaders))
		existing, err := readSettings(ctx, m.o.To, t.Name)
		p.Configs = existing.Select(existing.Own)
		return existing.Values, err
	}
	if !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, err
	}
	configs, unknown, err := m.targetConfigs(ctx)
	if err != nil {
		return nil, err
	}
	if len(unknown) > 0 {
		p.Notef("settings of the source that the target's cluster does not know are "+
			"left out: %s", strings.Join(unknown, ", "))
	}

	p.Configs = configs
	values := source.Values
	for name, value := range configs {
		if values[name] != value {
			p.Changed = append(p.Changed, name)
		}
		values[name] = value
	}
	slices.Sort(p.Changed)
	return values, m.checkRetention(values)
}

// partitions measures the source.
func (p *Plan) partitions(ctx context.Context, m *Migration, values map[string]string) error {
	starts, err := listOffsets(ctx, m.o.From, m.source, kafkaadmin.LogStart)
	if err != nil {
		return err
	}
	ends, err := listOffsets(ctx, m.o.From, m.source, kafkaadmin.LastStable)
	if err != nil {
		return err
	}

	asked := kadm.TopicsSet{}
	asked.Add(m.source.Name, m.source.Partitions()...)
	sizes, sizesErr := m.o.From.PartitionSizes(ctx, asked)
	for n := range starts {
		one := SourcePlan{
			Partition: int32(n), Start: starts[n], End: ends[n], Records: ends[n] - starts[n], Bytes: -1,
		}
		if size, known := sizes[m.source.Name][one.Partition]; known && sizesErr == nil {
			one.Bytes = size
		}
		if p.Read {
			if err := p.scan(ctx, m, &one, values); err != nil {
				return err
			}
		}
		p.From = append(p.From, one)
	}
	return nil
}

// scan reads a partition and reports the records that the target would reject.
func (p *Plan) scan(ctx context.Context, m *Migration, one *SourcePlan, values map[string]string) error {
	limit, err := strconv.Atoi(values["max.message.bytes"])
	if err != nil {
		return fmt.Errorf("read max.message.bytes: %w", err)
	}
	compacted := migrate.Settings{Values: values}.Compacted()
	one.Records, one.Bytes = 0, 0
	noted := map[string]bool{}
	for at := one.Start; at < one.End; {
		f, err := fetchOne(ctx, m.o.From, m.source, one.Partition, at, 0)
		if err != nil {
			return err
		}
		for _, change := range slices.Sorted(maps.Keys(f.repaired)) {
			if !noted[change] {
				noted[change] = true
				p.Notef("%s-%d, first at offset %d: %s", m.source.Name, one.Partition,
					f.repaired[change], change)
			}
		}
		for _, r := range f.records {
			if r.Offset >= one.End {
				break
			}
			one.Records++
			one.Bytes += size(r)
			if err := p.check(r, limit, compacted); err != nil {
				return err
			}
		}
		if f.next == at && len(f.records) == 0 {
			return nil
		}
		at = f.next
	}
	return nil
}

// maxProblems bounds the problems that a plan lists.
const maxProblems = 100

func (p *Plan) check(r *kgo.Record, limit int, compacted bool) error {
	if compacted && r.Key == nil {
		p.refusef("%s-%d offset %d has no key, which a compacted topic refuses", r.Topic, r.Partition,
			r.Offset)
	}
	var b batchBuilder
	b.add(r, limit)
	if !b.oversized {
		return nil
	}
	raw, err := b.encode(0, 0, 0)
	if err != nil {
		return err
	}
	if len(raw) > limit {
		p.refusef("%s-%d offset %d makes a batch of %d bytes, compressed, above max.message.bytes %d",
			r.Topic, r.Partition, r.Offset, len(raw), limit)
	}
	return nil
}

func (p *Plan) refusef(format string, args ...any) {
	if len(p.Problems) < maxProblems {
		p.Problemf(format, args...)
	}
}

func size(r *kgo.Record) int64 {
	n := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += len(h.Key) + len(h.Value)
	}
	return int64(n)
}
