package redischeck

import "fmt"

// persistence reports which writes a crash of Redis loses (docs/reference/redis-servers.md).
func persistence(f Facts, _ Use) []Finding {
	aof, reported := f.Info["aof_enabled"]
	found := Finding{Check: "persistence", Level: OK}
	fsync := f.Config["appendfsync"]
	switch {
	case !reported:
		found.Level, found.Seen = Warning, "cannot see whether there is an append-only file"
		found.Why = "without one, a crash loses the records acknowledged since the last snapshot"
	case aof == "0":
		found.Level, found.Seen = Warning, "no append-only file"
		if save, known := f.Config["save"]; known && save == "" {
			found.Seen = "neither an append-only file nor snapshots"
		}
		found.Why = "a crash loses the records acknowledged since the last snapshot"
		found.Cure = appendOnlyCure
		found.Settings = []string{appendOnly, "appendfsync everysec"}
	case f.Synced:
		found.Seen = "append-only file, which acks=all waits for: a crash or power cut loses nothing that it has acknowledged"
	case fsync == "no":
		found.Level, found.Seen = Warning, "append-only file, appendfsync no"
		found.Why = "a power cut loses writes that were not yet flushed to disk, half a minute or more"
		found.Settings = []string{"appendfsync everysec"}
	case fsync == "always" && f.Config["no-appendfsync-on-rewrite"] == "yes":
		found.Level, found.Seen = Warning,
			"append-only file, appendfsync always, but not while it is rewritten (no-appendfsync-on-rewrite yes)"
		found.Why = "a power cut during a rewrite or a snapshot loses acknowledged records"
		found.Settings = []string{"no-appendfsync-on-rewrite no"}
	case fsync == "everysec":
		found.Seen = "append-only file, appendfsync everysec: a crash or power cut loses at most two seconds"
	case fsync == "always":
		found.Seen = "append-only file, appendfsync always: a crash or power cut loses nothing"
	default:
		found.Seen = "append-only file"
	}
	return one(found)
}

// tornAppends reports a server that would keep the beginning of an append that a crash has torn. korvet protects its data
// from that after each restart, unless the server hides its restarts.
func tornAppends(f Facts, _ Use) []Finding {
	loadsTornFile := f.Info["aof_enabled"] == "1" && f.Config["aof-load-truncated"] == "yes"
	if !loadsTornFile || f.Info["run_id"] != "" {
		return nil
	}
	return one(Finding{
		Check: "torn-aof", Level: Warning, Seen: "aof-load-truncated yes, and no run_id by which korvet could notice a restart",
		Why: "after a crash, Redis can leave half of an append in its file, which displaces acknowledged records at the " +
			"next restart; with no, it refuses such a file until you run redis-check-aof --fix",
		Settings: []string{"aof-load-truncated no"},
	})
}

// disk reports disk writes that failed or were too slow.
func disk(f Facts, _ Use) []Finding {
	var found []Finding
	bad := func(level Level, seen, why, cure string) {
		found = append(found, Finding{Check: "disk", Level: level, Seen: seen, Why: why, Cure: cure})
	}
	const checkLog = "check Redis's log and its free disk space; "
	if s := f.Info["aof_last_write_status"]; s != "" && s != "ok" {
		bad(Error, "the last write to the append-only file failed",
			"it refuses every append (MISCONF) until that works again", checkLog+"Redis retries automatically")
	}
	if s := f.Info["rdb_last_bgsave_status"]; s != "" && s != "ok" {
		bad(Error, "the last snapshot failed", "with stop-writes-on-bgsave-error, the default, "+
			"Redis refuses every append (MISCONF) until a snapshot succeeds",
			checkLog+"then run BGSAVE. If fork fails for lack of memory: sysctl vm.overcommit_memory=1")
	}
	if s := f.Info["aof_last_bgrewrite_status"]; s != "" && s != "ok" {
		bad(Warning, "the last rewrite of the append-only file failed",
			"the file grows until a rewrite succeeds, and restarts take longer", checkLog+"then BGREWRITEAOF")
	}
	if n := f.number("aof_delayed_fsync"); n > 0 {
		bad(Warning, fmt.Sprintf("appends waited %d times for the disk", n),
			"with appendfsync everysec writes stop while a sync takes longer than two seconds",
			"use a faster or a dedicated disk")
	}
	return found
}
