package app

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/redis/mailbox"
	"github.com/korvet-io/korvet/internal/storage/topicbucket"
	"github.com/korvet-io/korvet/internal/storage/worker/copying"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
)

// copyPeers implements copying.Peers with the workers' leases and mailboxes.
type copyPeers struct {
	role    *workerRole
	mailbox *mailbox.Named[copying.Request, copying.Response]
}

func newCopyPeers(w *workerRole) *copyPeers {
	p := w.parts
	prefix := leases.MailboxPrefix(p.cfg.Namespace)
	return &copyPeers{w, mailbox.NewNamed[copying.Request, copying.Response](p.redis, prefix, w.name(), p.workerLog())}
}

// List sends no command while this worker is the only one.
func (c *copyPeers) List(ctx context.Context) (names []string, err error) {
	if c.alone() {
		return nil, nil
	}
	p := c.role.parts
	p.store.Cluster.Revalidate(ctx) // A process without a broker learns of the brokers only in this way.
	workers, nowMs, err := leases.Store{Client: p.localStore.Client}.Workers(ctx, leases.Key(p.cfg.Namespace))
	for _, w := range workers {
		listens := w.Buckets > 0 && w.Buckets < topicbucket.Count && w.UntilMs > nowMs
		if listens && w.Owner != c.role.name() && !c.role.absent(w.Owner) {
			names = append(names, w.Owner)
		}
	}
	return names, err
}

func (c *copyPeers) Call(
	ctx context.Context, worker string, timeout time.Duration, q copying.Request,
) (copying.Response, error) {
	return c.mailbox.Call(ctx, worker, timeout, q)
}

// alone reports whether this worker does not share the buckets with another.
func (c *copyPeers) alone() bool {
	held := c.role.storage.Buckets()
	return held == 0 || held == topicbucket.Count
}

// serve reads the worker's mailbox until ctx ends. It begins once there is another worker.
func (c *copyPeers) serve(ctx context.Context, copier *copying.Copier) {
	for c.alone() {
		select {
		case <-c.role.storage.Rebalanced():
		case <-ctx.Done():
			return
		}
	}

	helper := copying.NewHelper(ctx, copier)
	c.mailbox.Serve(ctx, helper.Handle)
	helper.Wait()
}
