package datadir

import (
	"context"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// Locate points a command's settings that name no Redis at the one that a broker would choose, and at the tier in its
// data directory. A member's data directory leads to its cluster. For a child Redis that is not running, the result has
// Redis.Child and no URI. The warning is "" unless the choice may surprise.
func Locate(c config.Config) (_ *config.Config, warning string) {
	if p, isMember := findPeers(&c); isMember && !c.Redis.Configured {
		c.AdoptPeers(p)
	}
	if c.Redis.Peers.Enabled() {
		return &c, ""
	}

	uri, running := RunningChild(c)
	usesChild := running && c.Redis.URI == uri
	if !c.Redis.Configured {
		usesChild, warning = prefersDataDir(&c, running)
	}
	if !usesChild {
		return &c, warning
	}

	withLocalTier(&c)
	c.Redis.Child = true
	if running {
		dir, _ := Dir(&c) // RunningChild has found it.
		c.Redis.Managed = redisproc.RunningFiles(dir)
		c.Redis.URI = uri
		if !c.Messages.Configured {
			c.Messages.URI = uri
		}
	}
	return &c, ""
}

// prefersDataDir reports whether a broker has used the data directory, and would use it again with these settings. A
// command that names the directory means its child, unless the directory's last broker used the default address.
func prefersDataDir(c *config.Config, childRuns bool) (prefers bool, warning string) {
	if c.Redis.Child {
		return true, ""
	}
	if !usedDefault(c) && !childHasData(c) {
		return false, ""
	}
	if c.Redis.DataDir != "" && (childRuns || !usedDefault(c)) {
		return true, ""
	}

	ctx, cancel := context.WithTimeout(context.Background(), commandProbeTimeout)
	defer cancel()
	found := findCandidates(ctx, c)
	return found.prefersChild(), found.warning(c)
}

// FindsNothing reports whether a result of Locate names no Redis, and leads to no running one with an installation.
func FindsNothing(c *config.Config) bool {
	r := &c.Redis
	if r.Configured || r.URI != "" || r.Peers.Enabled() {
		return false
	}

	ctx, cancel := context.WithTimeout(context.Background(), commandProbeTimeout)
	defer cancel()
	return r.Child || backend.ReadContent(ctx, *r) != backend.HasInstallation
}

// RunningChild returns the URI of the child Redis in the settings' data directory, if it is running.
func RunningChild(c config.Config) (uri string, ok bool) {
	dir, err := Dir(&c)
	if err != nil {
		return "", false
	}
	addr, ok := redisproc.RunningAddr(dir)
	return "redis://" + addr, ok
}
