package redischeck

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// infoAccess reports that INFO is refused, which keeps a broker from starting.
func infoAccess(f Facts, _ Use) []Finding {
	if f.InfoErr == nil {
		return nil
	}
	return one(Finding{Check: "info", Level: Error,
		Seen: "cannot inspect the server: INFO is refused (" + f.InfoErr.Error() + ")",
		Why:  "brokers need INFO to detect restarts, failovers and unsafe settings",
		Cure: "let korvet's user run INFO: ACL SETUSER <user> +info"})
}

// configAccess reports that CONFIG GET is refused. The checks that need it are then skipped.
func configAccess(f Facts, _ Use) []Finding {
	if f.ConfigErr == nil {
		return nil
	}
	return one(Finding{Check: "config", Level: Warning,
		Seen: "cannot see its settings: CONFIG GET is refused (" + f.ConfigErr.Error() + ")",
		Why: "this Redis is managed, or the user lacks the permission, so " + strings.Join(configNames[:], ", ") +
			" were not checked",
		Cure: "check them in the provider's console, or run this check as a user that may run CONFIG"})
}

// version requires Valkey, or a Redis that has every command that korvet uses.
func version(f Facts, _ Use) []Finding {
	product, number := "Redis", f.Info["redis_version"]
	if v := f.Info["valkey_version"]; v != "" {
		product, number = "Valkey", v
	}
	found := Finding{Check: "version", Level: OK, Seen: product + " " + number}
	switch {
	case number == "":
		found.Level, found.Seen = Warning, "cannot see its version"
		found.Why = "6.2 or later is needed"
	case f.Info["dragonfly_version"] != "":
		found.Level, found.Seen = Error, "Dragonfly "+f.Info["dragonfly_version"]
		found.Why = "appends must be atomic, and this server's EXEC was reported to stop halfway when memory runs out"
		found.Cure = "use Redis 6.2.14 or later, or Valkey"
	case product == "Redis" && older(number, 6, 2, 0):
		found.Level = Error
		found.Why = "it is too old: 6.2 or later is needed"
		found.Cure = "use 6.2.14 or later"
	case product == "Redis" && older(number, 6, 2, 14):
		found.Level = Warning
		found.Why = "korvet is tested with 6.2.14 and later: earlier 6.2 releases have bugs in streams"
		found.Cure = "use 6.2.14 or later"
	}
	return one(found)
}

// older reports whether a dotted version is below than. A version that is not numeric counts as new.
func older(version string, than ...int) bool {
	for i, part := range strings.SplitN(version, ".", len(than)) {
		n, err := strconv.Atoi(part)
		if err != nil {
			return false
		}
		if n != than[i] {
			return n < than[i]
		}
	}
	return false
}

// trims reports the result of the XTRIM test.
func trims(f Facts, _ Use) []Finding {
	switch f.Trims {
	case "":
		return nil
	case expectedTrim:
		return one(Finding{Check: "trims", Level: OK, Seen: "XTRIM MINID removes the right entries"})
	}
	return one(Finding{Check: "trims", Level: Error,
		Seen: fmt.Sprintf("it trims streams wrongly: XTRIM MINID removed and left %s instead of %s entries",
			f.Trims, expectedTrim),
		Why: "retention would remove records that should be kept", Cure: "use 6.2.14 or later"})
}

// trimsUntested reports that the XTRIM test was refused. The version check still applies.
func trimsUntested(f Facts, _ Use) []Finding {
	if f.TrimsErr == nil {
		return nil
	}
	return one(Finding{Check: "trims", Level: Warning, Seen: "cannot test XTRIM: " + f.TrimsErr.Error(),
		Why: "the test writes to a temporary stream, and Redis refused that"})
}

// ReplicaCure says what to change if the settings lead to a replica.
const ReplicaCure = "name the master in korvet.redis.uri, " +
	"or follow it with korvet.redis.sentinel.master and korvet.redis.sentinel.nodes"

// role requires a master that holds all keys.
func role(f Facts, _ Use) []Finding {
	mode := f.Info["redis_mode"]
	if mode == "" {
		mode = f.Info["server_mode"]
	}
	switch {
	case mode == "sentinel":
		return one(Finding{
			Check: "role", Level: Error, Seen: "it is a Sentinel", Why: "it holds no data",
			Cure: "set korvet.redis.sentinel.nodes and korvet.redis.sentinel.master",
		})
	// sharded reports a Cluster of several shards.
	case (mode == "cluster" || f.Info["cluster_enabled"] == "1") && !f.SingleShard && !f.Routed && f.Shards <= 1:
		return one(Finding{
			Check: "role", Level: Error, Seen: "it is a node of a cluster", Why: "it does not serve all slots",
			Cure: "set korvet.redis.cluster=true, or use a Redis without cluster-enabled",
		})
	case f.Info["role"] == "slave":
		return one(Finding{Check: "role", Level: Error,
			Seen: "it is a replica of " + f.Info["master_host"] + ":" + f.Info["master_port"],
			Why:  "it refuses writes", Cure: ReplicaCure})
	case f.Info["loading"] == "1":
		return one(Finding{
			Check: "role", Level: Warning, Seen: "it is loading its data",
			Why: "until it is done nothing can be read or written",
		})
	}
	return one(Finding{Check: "role", Level: OK, Seen: "it is a master"})
}

// replicas compares the connected replicas with the numbers that korvet and Redis are configured for.
func replicas(f Facts, _ Use) []Finding {
	connected := int(f.number("connected_slaves"))
	needed, _ := f.setting("min-replicas-to-write")
	expected := f.Replication
	seen := fmt.Sprintf("%d connected, and korvet expects %d", connected, expected.Known)
	switch {
	case needed > int64(connected):
		return one(Finding{Check: "replicas", Level: Error,
			Seen: fmt.Sprintf("%d connected, min-replicas-to-write is %d", connected, needed),
			Why:  "it refuses every append (NOREPLICAS) while they are missing",
			Cure: "bring the replicas back; the next step is only for replicas that were removed on purpose, " +
				"since a failover loses what a cut-off primary accepts",
			Settings: []string{"min-replicas-to-write " + strconv.Itoa(connected)}})
	case expected.NoWait != nil:
		return one(Finding{Check: "replicas", Level: Warning, Seen: "it refuses WAIT: " + expected.NoWait.Error(),
			Why:  "acks=all cannot wait for replicas: what they have not received is lost when one is promoted",
			Cure: "allow WAIT for korvet's user, or ask the provider whether its failovers keep every write"})
	case connected < expected.Known:
		return one(Finding{Check: "replicas", Level: Warning, Seen: seen,
			Why: "topics with min.insync.replicas above " + strconv.Itoa(connected+1) + " refuse acks=all, " +
				"and without a majority of the servers all writes stop",
			Cure: "bring the replicas back; only if they were removed on purpose, " +
				"run 'korvet redis recount-replicas' or lower korvet.redis.replicas"})
	case connected > 0 && expected.Known == 0:
		return one(Finding{Check: "replicas", Level: Warning, Seen: seen,
			Why:  "acks=all does not require replicas: what they have not received is lost when one is promoted",
			Cure: "remove korvet.redis.replicas, so that korvet counts them"})
	}
	return one(Finding{Check: "replicas", Level: OK, Seen: seen})
}

// Thresholds for warnings about the median round trip. Each append waits for at least one.
const (
	slowRoundTrip = 2 * time.Millisecond
	farRoundTrip  = 20 * time.Millisecond
)

func latency(f Facts, _ Use) []Finding {
	if len(f.RoundTrips) == 0 {
		return nil
	}
	sorted := slices.Sorted(slices.Values(f.RoundTrips))
	median, worst := sorted[len(sorted)/2], sorted[len(sorted)-1]
	found := Finding{
		Check: "latency", Level: OK,
		Seen: fmt.Sprintf("a round trip takes %.2f ms (median of %d), at most %.2f ms",
			ms(median), len(sorted), ms(worst)),
	}
	switch {
	case median > farRoundTrip:
		found.Level, found.Cure = Warning,
			"run the brokers near their Redis: this latency suggests another region or an overloaded server"
	case median > slowRoundTrip:
		found.Level, found.Cure = Warning,
			"run the brokers near their Redis; redis-cli --latency and SLOWLOG GET show whether Redis itself is slow"
	}
	if found.Level == Warning {
		found.Why = "a produce request waits for one round trip at least, and a partition has one append in flight"
	}
	return one(found)
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// clients checks the idle timeout, TCP keepalive and the connection limit.
func clients(f Facts, _ Use) []Finding {
	var found []Finding
	if idle, known := f.setting("timeout"); known && idle > 0 {
		found = append(found, Finding{Check: "timeout", Level: Warning,
			Seen:     fmt.Sprintf("idle connections are closed after %d s", idle),
			Why:      "brokers must reconnect, which delays the next append to every partition",
			Settings: []string{"timeout 0"}})
	}
	if keepalive, known := f.setting("tcp-keepalive"); known && keepalive == 0 {
		found = append(found, Finding{Check: "tcp-keepalive", Level: Warning,
			Seen:     "TCP keepalive is off, so dead connections stay open",
			Why:      "firewalls silently drop idle connections, and those of dead brokers count towards maxclients",
			Settings: []string{"tcp-keepalive 300"}})
	}
	if limit, inUse := f.number("maxclients"), f.number("connected_clients"); limit > 0 && inUse*10 >= limit*9 {
		found = append(found, Finding{Check: "maxclients", Level: Warning,
			Seen:     fmt.Sprintf("%d of %d connections are in use", inUse, limit),
			Why:      "a broker that cannot connect cannot serve clients",
			Settings: []string{fmt.Sprintf("maxclients %d", 2*limit)}})
	}
	if len(found) == 0 && len(f.Config) > 0 {
		return one(Finding{Check: "connections", Level: OK, Seen: fmt.Sprintf("%d of %d in use, no idle timeout",
			f.number("connected_clients"), f.number("maxclients"))})
	}
	return found
}
