package app

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/admin/served"
	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// commands implements api.Commands. A client polls a rewrite every second, so that uses the broker's cached tables.
type commands struct {
	*served.Commands
	reports reports
}

func newCommands(r reports) commands {
	return commands{served.New(r.parts.cfg, r.parts.opt.Version), r}
}

func (c commands) Verify(ctx context.Context, access acl.Access, name string, progress func(any)) (any, error) {
	if c.reports.parts.tier == nil {
		return nil, errNoTables
	}

	hides := func(topic string) bool { return !mayReadTable(access, topic) }
	return c.Commands.Verify(ctx, hides, name, func(p inspect.Progress) { progress(p) })
}

func (c commands) TopicOf(name string) string {
	store := c.reports.parts.store
	if topicNamed(store, name) != nil {
		return name
	}

	for _, table := range store.Tables.Tables() {
		if table.Name == name {
			return table.Topic
		}
	}
	return name
}

func (c commands) RewriteStatus(ctx context.Context, topic string) (any, error) {
	return c.withRewriter(ctx, topic, func(r merge.Rewriter) (merge.RewriteStatus, error) { return r.Status(ctx) })
}

func (c commands) ChangeRewrite(ctx context.Context, topic string, cancel bool) (any, error) {
	status, err := c.withRewriter(ctx, topic, func(r merge.Rewriter) (merge.RewriteStatus, error) { return r.Change(ctx, cancel) })

	p := c.reports.parts
	if t := topicNamed(p.store, topic); err == nil && !cancel && t != nil {
		_ = p.requestCopy(ctx, t) // It wakes the worker, which otherwise begins at its next tick.
	}
	return status, err
}

func (c commands) withRewriter(
	ctx context.Context, name string, use func(merge.Rewriter) (merge.RewriteStatus, error),
) (any, error) {
	p := c.reports.parts
	if p.tier == nil {
		return nil, errNoTables
	}
	topic := topicNamed(p.store, name)
	if topic == nil {
		return nil, served.NoTableError(name)
	}
	entry, found, err := p.store.Tables.FindTable(ctx, topic.ID)
	if err != nil {
		return nil, err
	}
	if !found {
		return nil, served.NoTableError(name)
	}

	slots := c.reports.tableSlots
	if err := slots.Acquire(ctx, 1); err != nil {
		return nil, fmt.Errorf("wait for other reports: %w", err)
	}
	defer slots.Release(1)

	status, err := use(merge.Rewriter{Table: p.tier.Table(entry), Topic: name})
	if err != nil {
		return nil, errors.New(redact.Text(err.Error()))
	}
	return status, nil
}
