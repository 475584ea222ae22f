package redischeck

import "strconv"

// sharded refuses a Cluster of several shards that is used as a single server.
func sharded(f Facts, _ Use) []Finding {
	if f.Routed || f.Shards <= 1 {
		return nil
	}
	return one(Finding{Check: "cluster", Level: Error,
		Seen: "it is a node of a Redis Cluster with " + strconv.Itoa(f.Shards) + " shards",
		Why:  "it holds only some of the keys", Cure: "set korvet.redis.cluster=true"})
}

// coverage warns of a Cluster that stops as a whole with one shard.
func coverage(f Facts, _ Use) []Finding {
	if f.Shards <= 1 || f.Config["cluster-require-full-coverage"] != "yes" {
		return nil
	}
	return one(Finding{Check: "coverage", Level: Warning, Seen: "it stops serving while any other shard is down",
		Why: "one dead shard then stops all partitions", Settings: []string{"cluster-require-full-coverage no"}})
}

// waitAOF refuses a server that cannot honour korvet.redis.wait-aof.
func waitAOF(f Facts, _ Use) []Finding {
	found := Finding{
		Check: "wait-aof", Level: Error, Why: "korvet.redis.wait-aof needs WAITAOF and an AOF that is synced",
	}
	switch version := f.Info["redis_version"]; {
	case !f.WaitAOF:
		return nil
	case older(version, 7, 2, 0):
		found.Seen, found.Cure = "Redis "+version+" has no WAITAOF",
			"use Redis 7.2 or later, or appendfsync always in place of the setting"
	case f.Info["aof_enabled"] == "0":
		found.Seen = "it has no AOF"
		found.Cure = appendOnlyCure
		found.Settings = []string{appendOnly}
	case f.Config["appendfsync"] == "no":
		found.Seen, found.Settings = "it never syncs its AOF", []string{"appendfsync everysec"}
	default:
		found = Finding{Check: "wait-aof", Level: OK, Seen: "acknowledgements wait for the AOF"}
	}
	return one(found)
}
