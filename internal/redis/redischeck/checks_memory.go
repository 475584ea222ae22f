package redischeck

import (
	"fmt"
	"strconv"
	"strings"
)

const mib = 1 << 20

// eviction requires a policy that keeps keys without a time to live, as korvet's keys are.
func eviction(f Facts, _ Use) []Finding {
	policy := f.Info["maxmemory_policy"]
	found := Finding{Check: "eviction", Level: OK, Seen: "maxmemory-policy is " + policy}
	evicted := f.number("evicted_keys")
	switch {
	case policy == "":
		found.Level, found.Seen = Warning, "cannot see maxmemory-policy"
		found.Why = "allkeys-* would evict whole streams when memory runs out"
		found.Cure = "make sure that it is noeviction or volatile-*"
	case strings.HasPrefix(policy, "allkeys-"):
		found.Level = Error
		found.Why = "when memory runs out, Redis evicts whole streams, which loses acknowledged records"
		found.Settings = []string{"maxmemory-policy noeviction"}
	case strings.HasPrefix(policy, "volatile-"):
		found.Why = "Redis evicts only keys with a time to live, which korvet does not depend on"
		if evicted > 0 {
			found.Seen += fmt.Sprintf(", %d keys were evicted since Redis started", evicted)
		}
	case evicted > 0:
		found.Level, found.Seen = Warning,
			fmt.Sprintf("maxmemory-policy is %s now, %d keys were evicted since it started", policy, evicted)
		found.Why = "with an earlier policy of allkeys-* some of them may have been streams"
	}
	return one(found)
}

const fullCure = "raise maxmemory if the machine has room, or give large topics a table; " +
	"lower retention.ms and retention.bytes, or run 'korvet topics trim', only to delete records"

// suggestLimit adds a maxmemory to a finding, unless Redis would at once refuse writes or evict streams under it.
func suggestLimit(found *Finding, f Facts) {
	limit := int64(4096 * mib)
	if total := f.number("total_system_memory"); total > 0 {
		limit = max(64*mib, total*6/10)
	}

	switch {
	case strings.HasPrefix(f.Info["maxmemory_policy"], "allkeys-"):
		found.Cure = "correct maxmemory-policy first, because a limit would make Redis evict records"
	case f.number("used_memory")*10 >= limit*9:
		found.Cure = "add memory or give large topics a table first, because a safe limit would stop all writes now"
	default:
		found.Settings = []string{fmt.Sprintf("maxmemory %dmb", limit/mib)}
	}
}

// memory checks that maxmemory is set, fits the machine, and is not nearly reached.
func memory(f Facts, _ Use) []Finding {
	limit := f.number("maxmemory")
	used := f.number("used_memory")
	total := f.number("total_system_memory")
	if _, reported := f.Info["maxmemory"]; !reported {
		return one(Finding{
			Check: "maxmemory", Level: Warning, Seen: "cannot see maxmemory",
			Why: "at the limit appends are refused; without one the system kills Redis when memory runs out",
		})
	}
	found := Finding{Check: "maxmemory", Level: OK, Seen: fmt.Sprintf("%s of %s are used", size(used), size(limit))}
	switch {
	case limit == 0:
		found.Level, found.Seen = Warning, fmt.Sprintf("no maxmemory, %s are used", size(used))
		found.Why = "Redis grows until the system kills it; with a limit, it refuses appends instead and loses nothing"
		found.Cure = "allow at most 60 % of the machine's or container's memory, " +
			"because snapshots and AOF rewrites need the rest"
		suggestLimit(&found, f)
	case used >= limit:
		found.Level, found.Why = Error, "Redis is full: appends are refused until memory is freed"
		found.Cure = fullCure
	case used*10 >= limit*9:
		found.Level, found.Why = Warning, "above the limit appends are refused"
		found.Cure = fullCure
	case total > 0 && limit > total:
		found.Level, found.Seen = Warning, fmt.Sprintf("maxmemory is %s, the machine has %s", size(limit), size(total))
		found.Why = "the system kills Redis before the limit is reached"
		suggestLimit(&found, f)
	}
	return one(found)
}

// fragmentation reports memory that is lost to the allocator or swapped out. Below 64 MiB in use, the ratio is
// meaningless.
func fragmentation(f Facts, _ Use) []Finding {
	ratio, err := strconv.ParseFloat(f.Info["mem_fragmentation_ratio"], 64)
	used := f.number("used_memory")
	if err != nil || used < 64*mib {
		return nil
	}
	found := Finding{
		Check: "fragmentation", Level: OK,
		Seen: fmt.Sprintf("%.2f bytes of memory are allocated for each byte in use", ratio),
	}
	switch {
	case ratio > 1.5:
		found.Level, found.Why = Warning, "the rest is fragmented, or was freed and not yet returned to the system"
		found.Cure = "if Redis was built with jemalloc"
		found.Settings = []string{"activedefrag yes"}
	case ratio < 0.9:
		found.Level, found.Why = Warning, "part of Redis's memory is swapped out, and reading it blocks all clients"
		found.Cure = "give it more memory, or lower maxmemory, but not below what it uses"
	}
	return one(found)
}

// Limits of a stream's nodes: see nodes.
const (
	bestNodeBytes   = 16384
	bestNodeEntries = 1000
	slowNodeBytes   = 65536
)

// nodes checks the size of stream nodes. In measurements, 16384 bytes and 1000 entries take 10 to 18 % less memory than
// the defaults for records compressed with a dictionary. At 65536 bytes, reading one entry takes three times as long.
func nodes(f Facts, u Use) []Finding {
	bytes, known := f.setting("stream-node-max-bytes")
	entries, entriesKnown := f.setting("stream-node-max-entries")
	if !u.Messages || !known || !entriesKnown {
		return nil
	}
	best := []string{
		"stream-node-max-bytes " + strconv.Itoa(bestNodeBytes),
		"stream-node-max-entries " + strconv.Itoa(bestNodeEntries),
	}
	found := Finding{
		Check: "stream nodes", Level: OK,
		Seen: fmt.Sprintf("stream nodes hold at most %d bytes and %d entries", bytes, entries),
	}
	fewEntries := entries > 0 && entries < bestNodeEntries
	switch {
	case bytes == 0 || bytes >= slowNodeBytes:
		found.Level = Warning
		found.Why = "a node is read as a whole: with 65536 bytes the read of a single record takes three times as long"
		found.Settings = best
	case bytes < 4096:
		found.Level, found.Why = Warning, "every node has an overhead: small ones take more memory"
		found.Settings = best
	case bytes < bestNodeBytes || fewEntries:
		found.Why = "larger nodes take 10 to 18 % less memory for small or compressed records; " +
			"a change applies only to new records"
		found.Settings = best
	}
	return one(found)
}

// forks reports causes of pauses during snapshots and AOF rewrites, and a backlog of lazy freeing.
func forks(f Facts, _ Use) []Finding {
	var found []Finding
	if f.Config["disable-thp"] == "no" {
		found = append(found, Finding{Check: "huge pages", Level: Warning,
			Seen: "transparent huge pages are not switched off (disable-thp no)",
			Why: "after a fork each write copies 2 MB instead of 4 KB: " +
				"appends stall and memory grows while a snapshot or AOF rewrite runs",
			Cure: "it takes effect at the next start", Settings: []string{noHugePages}})
	}
	if took := f.number("latest_fork_usec"); took > 200_000 {
		found = append(found, Finding{Check: "fork", Level: Warning,
			Seen: fmt.Sprintf("the last fork paused Redis for %d ms", took/1000),
			Why:  "every snapshot and AOF rewrite causes such a pause",
			Cure: "use smaller instances, switch huge pages off, and with an append-only file save snapshots less often"})
	}
	if waiting := f.number("lazyfree_pending_objects"); waiting > 10_000 {
		found = append(found, Finding{Check: "lazyfree", Level: Warning,
			Seen: fmt.Sprintf("%d objects wait to be freed", waiting),
			Why:  "Redis frees dropped segments in the background and is falling behind, so memory is released late"})
	}
	return found
}

// size formats a number of bytes with a unit.
func size(n int64) string {
	switch {
	case n >= 1<<30:
		return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30))
	case n >= mib:
		return fmt.Sprintf("%.1f MiB", float64(n)/mib)
	}
	return fmt.Sprintf("%.1f KiB", float64(n)/(1<<10))
}
