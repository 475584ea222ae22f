package datadir

import (
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// Locate points a command's settings that name no Redis at the child Redis and the tier in their data directory. A
// member's data directory leads to its cluster. For a child Redis that is not running, the result has no URI.
func Locate(c config.Config) *config.Config {
	if p, isMember := findPeers(&c); isMember && !c.Redis.Configured {
		c.AdoptPeers(p)
	}
	if c.Redis.Peers.Enabled() {
		return &c
	}

	uri, running := RunningChild(c)
	usesChild := running && c.Redis.URI == uri
	if !c.Redis.Configured {
		usesChild = c.Redis.Child || childHasData(&c)
	}
	if !usesChild {
		return &c
	}

	withLocalTier(&c)
	c.Redis.Child = true
	if running {
		dir, _ := Dir(&c) // RunningChild has found it.
		UseChild(&c, uri, redisproc.RunningFiles(dir))
	}
	return &c
}

// childHasData reports whether a child Redis has run in the data directory. Tables count too, so that a child which has
// lost its files is recovered.
func childHasData(c *config.Config) bool {
	dir, err := Dir(c)
	return err == nil && (redisproc.HasFiles(dir) || hasLocalTier(c) || isRestoring(dir))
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
