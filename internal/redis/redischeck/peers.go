package redischeck

import "strings"

// forPeers adapts a finding to the primary of a replicated cluster. korvet runs that server, which has no redis.conf,
// listens only on its own machine, and has the other members as its replicas.
func forPeers(f Finding) Finding {
	switch {
	case f.Check == "persistence" && f.Level == OK:
		f.Seen = strings.Replace(f.Seen, "a crash or power cut loses", "a power cut of all machines loses", 1)
	case f.Check == "replicas" && f.Level != OK:
		f.Cure = "bring the members back; 'korvet cluster info' lists them"
	case f.Check == "maxmemory" && len(f.Settings) > 0:
		f.Cure = "set korvet.redis.child-maxmemory on all machines to at most half of their memory"
	default:
		f = forChild(f)
		f.Cure = strings.Replace(f.Cure, "restart korvet", "restart korvet on the primary's machine", 1)
	}
	f.Settings = nil
	return f
}
