// Package tablerepair finds and repairs tables that lack records, as they do after a file copy of a running installation
// was restored. It works whether or not brokers run. See docs/adr/table-repair.md.
package tablerepair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/salvage"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// parallelTables is how many tables are checked at a time.
const parallelTables = 8

// Cluster gives access to an installation's tables and logs.
type Cluster struct {
	remote.Settings
	Store    objstore.Store
	Messages *redisstream.Store
	// Targets reads the tiered topics that have a table.
	Targets func(context.Context) ([]Target, error)
	// CheckStore returns an error unless the store is reachable and is the cluster's.
	CheckStore func(context.Context) error
	// Hint tells brokers of a repair's commit.
	Hint    chain.Hint
	Options datafile.Options // for rewritten files

	l0 sharedObjects
}

// Target is a topic, with resolved settings, and its table.
type Target struct {
	Topic *metadata.Topic
	Entry metadata.Table
	Table *tables.Table
}

// Report describes a table that needs a repair, or that could not be checked.
type Report struct {
	Topic      string               `json:"topic"`
	Location   string               `json:"location"`
	Faults     []salvage.Fault      `json:"faults"`
	Partitions []*salvage.Partition `json:"partitions"`
	Repaired   bool                 `json:"repaired"`
	// Error says why the check or the repair did not finish.
	Error string `json:"error,omitempty"`

	target Target
}

// Damaged reports whether the table is known to need a repair.
func (r *Report) Damaged() bool { return len(r.Faults)+len(r.Partitions) > 0 }

// NeedsConsent reports whether the repair gives up records, or may bring deleted ones back.
func (r *Report) NeedsConsent() bool {
	return slices.ContainsFunc(r.Partitions, func(p *salvage.Partition) bool {
		return len(p.Lost) > 0 || p.Undeletes || p.KeptDeleted > 0
	})
}

func (r *Report) setError(err error) {
	if err != nil {
		r.Error = redact.Text(err.Error())
	}
}

// Describe says what a partition lacks, and where that is.
func Describe(p *salvage.Partition) string {
	var parts []string
	if len(p.Lost) > 0 {
		lost := fmt.Sprintf("offsets %s are lost", p.Lost)
		if p.Sparse {
			lost += " (which may include transaction markers, and aborted or superseded records)"
		}
		parts = append(parts, lost)
	}
	if len(p.FromFiles) > 0 {
		parts = append(parts, fmt.Sprintf("offsets %s can be recovered from other files", p.FromFiles))
	}
	if len(p.FromRedis) > 0 {
		parts = append(parts, fmt.Sprintf("offsets %s can be copied from Redis again", p.FromRedis))
	}
	if p.KeptDeleted > 0 {
		parts = append(parts, fmt.Sprintf("%d of the rows stay deleted, as the files of a DELETE say", p.KeptDeleted))
	}
	if p.Undeletes {
		parts = append(parts, "rows that were deleted with SQL may return if the files of that statement are lost")
	}

	if len(parts) == 0 {
		return fmt.Sprintf("the table lacks offsets below %d that have left the log", p.End)
	}
	return strings.Join(parts, "; ")
}

// ErrNoTable means that a name belongs to no tiered topic with a table.
var ErrNoTable = errors.New("there is no topic with a table named")

// Check compares tables with the store and with Redis, and changes nothing. names are those of topics or tables, and
// none means all. It returns a report for each table that is not known to be whole.
func (c *Cluster) Check(ctx context.Context, names ...string) ([]*Report, error) {
	targets, err := c.find(ctx, names)
	if err != nil {
		return nil, err
	}
	if err := c.CheckStore(ctx); err != nil {
		return nil, err
	}
	suspects := c.checkAll(ctx, targets)
	if len(suspects) == 0 || ctx.Err() != nil {
		return suspects, nil
	}

	// Files disappear during a check if their topic is deleted or a worker cleans up. Only real damage is seen twice.
	targets, err = c.Targets(ctx)
	if err != nil {
		return nil, err
	}
	targets = slices.DeleteFunc(targets, func(t Target) bool {
		return !slices.ContainsFunc(suspects, func(r *Report) bool { return r.Location == t.Entry.Location })
	})
	confirmed := c.checkAll(ctx, targets)
	if ctx.Err() != nil {
		return suspects, nil
	}
	if err := c.CheckStore(ctx); err != nil {
		return nil, err
	}
	return confirmed, nil
}

func (c *Cluster) find(ctx context.Context, names []string) (found []Target, _ error) {
	all, err := c.Targets(ctx)
	if err != nil || len(names) == 0 {
		return all, err
	}

	for _, name := range names {
		i := slices.IndexFunc(all, func(t Target) bool { return t.Topic.Name == name })
		if i < 0 {
			i = slices.IndexFunc(all, func(t Target) bool { return t.Entry.Name == name })
		}
		if i < 0 {
			return nil, fmt.Errorf("%w %s: 'korvet tables list' shows the names", ErrNoTable, name)
		}
		found = append(found, all[i])
	}
	return found, nil
}

func (c *Cluster) checkAll(ctx context.Context, targets []Target) []*Report {
	reports := make([]*Report, len(targets))
	var checks errgroup.Group
	checks.SetLimit(parallelTables)
	for i, t := range targets {
		checks.Go(func() error {
			r := &Report{Topic: t.Topic.Name, Location: t.Entry.Location, target: t}
			_, err := c.plan(ctx, r, salvage.New(t.Table))
			r.setError(err)
			reports[i] = r
			return nil
		})
	}
	_ = checks.Wait() // errors are in the reports

	reports = slices.DeleteFunc(reports, func(r *Report) bool { return !r.Damaged() && r.Error == "" })
	slices.SortFunc(reports, func(a, b *Report) int { return strings.Compare(a.Topic, b.Topic) })
	return reports
}

// plan fills in a report. After an error, that still has the faults which were found.
func (c *Cluster) plan(ctx context.Context, r *Report, x *salvage.Salvager) (*salvage.Salvage, error) {
	r.Faults, r.Partitions = []salvage.Fault{}, []*salvage.Partition{}

	// Redis comes first. It records a copy, and an L0 object is collected, only after the table has the records.
	logs, err := c.readLogs(ctx, r.target.Topic)
	if err != nil {
		return nil, err
	}
	s, err := x.Examine(ctx)
	if manifest.IsDamage(err) {
		r.Faults = append(r.Faults, salvage.Fault{File: r.Location + "/metadata", Partition: -1})
	}
	if err != nil || (s.State != nil && s.State.Deleting()) {
		return s, err
	}

	r.Faults = append(r.Faults, s.Faults...)
	err = x.Plan(ctx, s, logs)
	r.Partitions = append(r.Partitions, s.Partitions...)
	return s, err
}
