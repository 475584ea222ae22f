package remote

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/iceberg/tables/evolve"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	provisionParallelism = 8
	// provisionRetry is the pause after a table could not be created.
	provisionRetry = 10 * time.Second
)

// TableReserver assigns tables to topics: metadata.TableRegistry.
type TableReserver interface {
	// EnsureTable returns a topic's table, and reserves a name and a location if it has none.
	EnsureTable(ctx context.Context, topic *metadata.Topic) (metadata.Table, error)
}

// Provisioner creates the empty table of each tiered topic, so that engines can query it before the first copy. It is
// safe for concurrent use, also by several processes: creating a table that exists changes nothing.
type Provisioner struct {
	tier     *Tier
	registry TableReserver
	limits   typedcolumns.Limits
	log      *slog.Logger
	running  sync.WaitGroup

	mu      sync.Mutex
	exists  map[uuid.UUID]bool // by topic
	syncing bool
}

// NewProvisioner returns a provisioner for the tables of a tier.
func NewProvisioner(tier *Tier, registry TableReserver, limits typedcolumns.Limits, log *slog.Logger) *Provisioner {
	return &Provisioner{tier: tier, registry: registry, limits: limits, log: log, exists: map[uuid.UUID]bool{}}
}

// Create creates the tables of the given topics that are tiered, and gives the empty ones the columns of their
// registered schemas. It tries all and returns the first error.
func (p *Provisioner) Create(ctx context.Context, topics []*metadata.Topic) error {
	return p.each(topics, func(t *metadata.Topic) error { return p.create(ctx, t) })
}

// Sync takes all topics of the cluster and creates the missing tables in the background. It does not block.
func (p *Provisioner) Sync(ctx context.Context, all []*metadata.Topic) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var missing []*metadata.Topic
	known := 0
	for _, t := range all {
		switch {
		case !t.Config.RemoteStorage:
		case p.exists[t.ID]:
			known++
		default:
			missing = append(missing, t)
		}
	}
	if known < len(p.exists) {
		maps.DeleteFunc(p.exists, func(id uuid.UUID, _ bool) bool {
			return !slices.ContainsFunc(all, func(t *metadata.Topic) bool {
				return t.ID == id && t.Config.RemoteStorage
			})
		})
	}
	if len(missing) > 0 && !p.syncing {
		p.syncing = true
		p.running.Go(func() { p.sync(ctx, missing) })
	}
}

// Wait blocks until the background work of Sync has ended. Cancelling Sync's context ends it.
func (p *Provisioner) Wait() { p.running.Wait() }

func (p *Provisioner) sync(ctx context.Context, missing []*metadata.Topic) {
	err := p.each(missing, func(t *metadata.Topic) error {
		err := p.create(ctx, t)
		if err == nil {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.exists[t.ID] = true
		}
		return err
	})
	if err != nil && ctx.Err() == nil {
		p.log.Warn("cannot create the table of a tiered topic", "error", err, "retry_in", provisionRetry)
		wait.Sleep(ctx, provisionRetry)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.syncing = false
}

func (p *Provisioner) each(topics []*metadata.Topic, do func(*metadata.Topic) error) error {
	var group errgroup.Group
	group.SetLimit(provisionParallelism)
	for _, t := range topics {
		if t.Config.RemoteStorage {
			group.Go(func() error { return do(t) })
		}
	}
	return group.Wait()
}

func (p *Provisioner) create(ctx context.Context, topic *metadata.Topic) error {
	entry, err := p.registry.EnsureTable(ctx, topic)
	if err != nil || entry.MayHave(0) { // an empty table must never hide the loss of one that had records
		return err
	}
	table := p.tier.Table(entry)
	err = CreateTable(ctx, table, topic)
	_, hasPrefix := topic.Config.ColumnPrefix()
	changesColumns := hasPrefix || topic.Config.RemoteTypedColumns
	if err != nil || !changesColumns {
		return err
	}

	state, err := table.Remembered(ctx)
	if err != nil {
		return err
	}
	settings := evolve.TopicSettings{Config: &topic.Config, Version: topic.Version, Limits: p.limits}
	state, err = evolve.ApplyPrefix(ctx, table, state, settings)
	if err != nil {
		return err
	}
	state, err = evolve.Follow(ctx, table, state, settings)
	if err != nil {
		return err
	}
	return evolve.DeclareEmpty(ctx, table, state, settings)
}
