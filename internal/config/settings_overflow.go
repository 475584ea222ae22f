package config

import (
	"errors"
	"fmt"
	"slices"
)

// overflowSettings returns the rows that let a broker without settings outgrow its Redis.
func overflowSettings() []setting {
	return []setting{
		{name: "korvet.storage.remote.use-data-dir", def: "true",
			field: func(c *Config) any { return &c.Storage.Remote.UseDataDir },
			doc: "With the child Redis and no `korvet.storage.remote.path`, keeps the remote tier in the directory " +
				"`tier` of `korvet.redis.data-dir`."},
		{name: "korvet.storage.remote.overflow", def: "auto",
			field: func(c *Config) any { return &c.Storage.Remote.Overflow }, check: oneOf("auto", "true", "false"),
			doc: "[Tiers the largest topics](../guides/memory.md#overflow) when Redis runs short, unless they set " +
				"`remote.storage.enable=false`. `auto` is true with the child Redis or `korvet.peers`, and false with your own."},
	}
}

// childSettings returns the rows that the Redis for messages has no copy of.
func childSettings() []setting {
	return []setting{
		{name: "korvet.redis.child", def: "false", field: func(c *Config) any { return &c.Redis.Child },
			doc: "Starts the child Redis even if the Redis on localhost:6379 holds an installation. It listens on " +
				"`korvet.redis.port` if that is set, and otherwise on a free port. " +
				"If a file sets this, and a variable or flag gives the address of a Redis, korvet uses that Redis."},
		{name: "korvet.redis.allow-volatile", def: "false", field: func(c *Config) any { return &c.Redis.AllowVolatile },
			doc: "Lets a broker start on a Redis with [neither an append-only file nor a " +
				"replica](redis-servers.md#persistence), whose crash loses acknowledged records."},
		{name: "korvet.redis.child-disk-reserve", def: "256MB",
			field: func(c *Config) any { return &c.Redis.ChildDiskReserve }, check: atLeast(0),
			doc: "Free space on the disk of `korvet.redis.data-dir` below which " +
				"[records are refused](../runbooks/KorvetDiskNearlyFull.md). It counts as at most an eighth of " +
				"the disk. 0 turns the check off."},
	}
}

// overrideChild drops a file's korvet.redis.child if a variable or a flag names a Redis, since those take precedence.
// The packages' file asks for the child, and their environment file may name another Redis.
func overrideChild(chosen map[string]entry) {
	overridesFile := func(field string) bool {
		e := chosen["korvet.redis."+field]
		return e.text != "" && (e.env || e.origin == originFlag)
	}

	namesRedis := slices.ContainsFunc([]string{"uri", "host", "sentinel.master"}, overridesFile)
	if namesRedis && !overridesFile("child") {
		delete(chosen, "korvet.redis.child")
	}
}

// MayTierInDataDir reports whether the remote tier is in the data directory if the broker starts a child Redis.
func (c *Config) MayTierInDataDir() bool {
	r := &c.Storage.Remote
	return r.Path == "" && r.UseDataDir && !c.Redis.Configured && c.Broker.Enabled
}

// TierInDataDir makes a location in the data directory the remote tier. It changes nothing if that contradicts the
// other settings.
func (c *Config) TierInDataDir(location string) error {
	if reason := remotePath(location); reason != "" {
		return fmt.Errorf("%s %s", location, reason)
	}
	next := *c
	next.Storage.Remote.Path, next.Storage.Remote.InDataDir = location, true
	if problems := next.Validate(); len(problems) > 0 {
		return errors.New(problems[0].Name + " " + problems[0].Message)
	}
	c.Storage.Remote = next.Storage.Remote
	return nil
}

// Overflows reports whether the largest topics are tiered when Redis runs short.
func (c *Config) Overflows() bool {
	r := &c.Storage.Remote
	inChild := c.Redis.Child && (!c.Messages.Configured || c.Messages.URI == c.Redis.URI)
	automatic := r.Overflow == "auto" && (inChild || c.Redis.Peers.Enabled())
	return r.Path != "" && (r.Overflow == "true" || automatic)
}

// IsTablePath reports whether tables can refer to their files by an absolute path. Engines disagree on how to read
// characters such as %, # and ? in a location, whether or not they are escaped.
func IsTablePath(dir string) bool { return remotePath("file://"+dir) == "" }
