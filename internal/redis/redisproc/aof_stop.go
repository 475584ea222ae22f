package redisproc

import (
	"context"
	"time"
)

// BeginStop says when korvet was told to stop. StopRewriteLimit counts from then, as a service manager's timeout does.
func (p *Process) BeginStop(at time.Time) { p.stopBegan.CompareAndSwap(nil, &at) }

// rewriteBeforeStop rewrites the append-only file, or lets a running rewrite end, if that shortens the restart. Redis
// keeps the old file until the new one is whole and on disk, so it may be stopped or killed at any point.
func (p *Process) rewriteBeforeStop(ctx context.Context, c *child) error {
	limit := p.opt.StopRewriteLimit - time.Since(*p.stopBegan.Load())
	replay := new(replayMeter).measure(p.dir)
	if limit <= 0 || replay < minReplay {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	info, err := p.send(ctx, "INFO")
	if err != nil {
		return err
	}
	facts := rewriteFacts{aofStatus: parseAOFStatus(info), room: p.opt.room(), replay: replay}
	if !facts.shortensRestart(limit) {
		return nil
	}

	// While a slow sync runs, Redis keeps writes in memory for up to two seconds. The first setting writes them at once.
	for _, policy := range []string{"always", "everysec"} {
		if _, err := p.send(ctx, "CONFIG", "SET", "appendfsync", policy); err != nil {
			return err
		}
	}

	p.opt.Log.Info("stopping: rewriting the append-only file of the child Redis, so that it starts sooner",
		"saves_about", replay.Round(time.Second), "at_most", limit.Round(time.Second))
	if !facts.rewriting {
		if err := startRewrite(ctx, p.send, facts); err != nil {
			return err
		}
	}
	return c.awaitRewrite(ctx)
}
