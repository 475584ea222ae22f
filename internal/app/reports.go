package app

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/health/clusterinfo"
	"github.com/korvet-io/korvet/internal/health/durability"
	"github.com/korvet-io/korvet/internal/health/freshness"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

const (
	// clusterReportTimeout is below the command's own, so that a shard that is down hides only what it holds.
	clusterReportTimeout = 5 * time.Second
	// maxTableReports run at a time, because each holds its tables' lists of files in memory.
	maxTableReports = 2
)

var errNoTables = errors.New("the broker has no tables, because " + backend.RemotePathSetting + " is not set")

// reports implements api.Reports with the code that the commands run on Redis and the store.
type reports struct {
	parts      *parts
	tableSlots *semaphore.Weighted
}

func newReports(p *parts) reports { return reports{p, semaphore.NewWeighted(maxTableReports)} }

func (p *parts) durability() durability.Source {
	return durability.Source{
		Namespace: p.cfg.Namespace, Stale: p.cfg.Broker.StaleAfter, Metadata: p.redis, Messages: p.messages,
		Peers: p.peerSource(),
	}
}

func (r reports) Cluster(ctx context.Context, access acl.Access) any {
	ctx, cancel := context.WithTimeout(ctx, clusterReportTimeout)
	defer cancel()

	p := r.parts
	info := clusterinfo.Source{
		Namespace: p.cfg.Namespace, Stale: p.cfg.Broker.StaleAfter, Metadata: p.redis, Messages: p.localStore,
		Durability: p.durability(),
	}.Read(ctx)
	info.Restrict(access.AllowsTopic)
	return info
}

func (r reports) Tables(ctx context.Context, access acl.Access) (any, error) {
	return r.inspect(ctx, access, func(s *inspect.Source) (any, error) { return s.All(ctx) })
}

func (r reports) Table(ctx context.Context, access acl.Access, name string) (any, error) {
	return r.inspect(ctx, access, func(s *inspect.Source) (any, error) { return s.Describe(ctx, name) })
}

func (r reports) Misfits(ctx context.Context, access acl.Access, query string) (any, error) {
	var q inspect.MisfitQuery
	if err := json.Unmarshal([]byte(query), &q); err != nil {
		return nil, fmt.Errorf("read the query: %w", err)
	}
	return r.inspect(ctx, access, func(s *inspect.Source) (any, error) { return s.Misfits(ctx, q) })
}

func (r reports) Columns(ctx context.Context, name string) (reportwire.Columns, error) {
	p := r.parts
	limits := p.cfg.Storage.Remote.JSON
	report := reportwire.Columns{MaxColumns: limits.Columns, MaxNameBytes: limits.NameBytes}
	topic := topicNamed(p.store, name)
	if topic == nil || p.tier == nil {
		return report, nil
	}
	entry, ok := p.store.Tables.TableOf(topic.ID)
	if !ok {
		return report, nil
	}

	state, err := p.tier.Table(entry).State(ctx)
	if errors.Is(err, chain.ErrNoTable) {
		return report, nil
	} else if err != nil {
		return report, errors.New(redact.Text(err.Error()))
	}

	report.Ends = state.Ends
	report.Schema, err = json.Marshal(state.Schema())
	return report, err
}

// inspect calls read with the tables whose topics the caller may read, as the REST catalog requires.
func (r reports) inspect(ctx context.Context, access acl.Access, read func(*inspect.Source) (any, error)) (any, error) {
	p := r.parts
	if p.tier == nil {
		return nil, errNoTables
	}
	if err := r.tableSlots.Acquire(ctx, 1); err != nil {
		return nil, fmt.Errorf("wait for other reports: %w", err)
	}
	defer r.tableSlots.Release(1)

	report, err := read(&inspect.Source{
		Settings: p.tier.Settings, Store: p.tier.Store, Messages: p.localStore, MaxValueBytes: p.cfg.MaxValueBytes(),
		Columns: inspect.ColumnRules{
			Settings: p.store.Schema(), Schemas: p.tier.Schemas, Limits: typedcolumns.Limits(p.cfg.Storage.Remote.JSON),
		},
		Metadata: &metadata.Restorer{Redis: p.redis, Namespace: p.cfg.Namespace, Stale: p.cfg.Broker.StaleAfter},
		Hides:    func(topic string) bool { return !mayReadTable(access, topic) },
		StaleReason: func(ctx context.Context, topic string) (*freshness.Reason, error) {
			return r.staleReason(ctx, access, topic)
		},
	})
	if err != nil {
		return nil, errors.New(redact.Text(err.Error()))
	}
	return report, nil
}

// mayReadTable takes "" for a damaged table whose topic is not known, and to which any ACL might apply.
func mayReadTable(access acl.Access, topic string) bool {
	if topic == "" {
		return access.Unrestricted()
	}
	return access.Allows(acl.Read, acl.Topic, topic)
}

func (r reports) staleReason(ctx context.Context, access acl.Access, name string) (*freshness.Reason, error) {
	topic := topicNamed(r.parts.store, name)
	if topic == nil || !mayReadTable(access, name) {
		return nil, nil
	}

	reasons, err := r.parts.freshness().Explain(ctx, []*metadata.Topic{topic}, access)
	return reasons[topic.ID], err
}
