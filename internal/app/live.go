package app

import (
	"context"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/coordinator/txncoord"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/live"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
	"github.com/korvet-io/korvet/internal/web/restcatalog"
)

// newLiveTables returns nil without a remote tier. It sends no request.
func (p *parts) newLiveTables() *live.Tables {
	if p.tier == nil {
		return nil
	}
	r, copies := &p.cfg.Storage.Remote, copySettings(&p.cfg)
	settings := live.Settings{
		MaxTailBytes: int64(r.Catalog.LiveMaxBytes), MemoryBytes: copies.MemoryBytes,
		MaxValueBytes: copies.MaxValueBytes, Columns: copies.JSON,
		Files: datafile.Options{
			PageBytes: datafile.DefaultPageBytes, RowGroupBytes: int(r.RowGroupSize), CreatedBy: p.opt.Version,
			Turns: p.turns,
		},
	}
	d := live.Dependencies{
		Tier: p.tier, Topics: p.store.Topics, Registry: p.confirmedTables(), Redis: p.localStore,
		Batches: p.shared.Cache, Dictionaries: p.dictionaries, RequestCopy: p.requestCopy, Held: p.rewind.Held,
		Committing: func(ctx context.Context) ([]uuid.UUID, error) {
			return txncoord.CommittingTopics(ctx, p.redis, p.cfg.Namespace, metadataTimeout(&p.cfg))
		},
		Versions: p.store.Tables.Hint().LoadAll,
		DiskLow:  func() bool { return r.InDataDir && p.disk.Space().Low() },
		Observer: p.metrics.Live, Log: p.log.With(componentKey, "catalog"),
	}
	if p.replicas != nil {
		d.Replicas = p.replicas
	}
	return live.New(settings, d)
}

// requestCopy passes a request for a copy to the topic's storage worker, in whichever process that runs.
func (p *parts) requestCopy(ctx context.Context, topic *metadata.Topic) error {
	if p.worker != nil && p.worker.storage.Owns(topic.Name) {
		p.worker.copyRequests.Add(topic.ID)
		return nil
	}
	return activity.RequestCopy(ctx, activity.RedisStream{Client: p.localStore.Client}, p.cfg.Namespace, topic.ID)
}

// liveTables may be called once tier has returned the remote tier.
func (h *httpService) liveTables() restcatalog.LiveTables { return h.current().live }
