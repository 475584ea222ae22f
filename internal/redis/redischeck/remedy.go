package redischeck

import (
	"slices"
	"strings"
)

// The settings that need steps of their own.
const (
	// Redis loads only the append-only file if that is on, and starts empty if the file has not been written yet.
	appendOnly = "appendonly yes"
	// CONFIG SET refuses this one.
	noHugePages = "disable-thp yes"
)

// appendOnlyCure precedes the steps for appendOnly, and warns those who apply Finding.Settings themselves.
const appendOnlyCure = "do not just edit redis.conf and restart, because Redis then starts empty"

// Remedy formats the fix as one line. It is empty if there is nothing to do.
func (f Finding) Remedy() string {
	if len(f.Settings) == 0 {
		return f.Cure
	}
	return strings.TrimPrefix(f.Cure+"; "+steps(f.Settings), "; ")
}

// steps changes the running server first, because a restart loses what Redis has not saved.
func steps(settings []string) string {
	now := "run CONFIG SET " + strings.Join(settings, ", CONFIG SET ")
	switch {
	case slices.Contains(settings, noHugePages):
		return "put " + noHugePages + " in redis.conf"
	case slices.Contains(settings, appendOnly):
		return now + ", wait until INFO persistence shows aof_rewrite_in_progress:0, aof_rewrite_scheduled:0 and " +
			"aof_last_bgrewrite_status:ok, and only then put the same in redis.conf"
	}
	return now + ", and put the same in redis.conf; no restart is needed"
}
