package redischeck

import "strings"

// forChild adapts a finding to the child Redis of a single broker. That server has no redis.conf, forgets CONFIG SET at
// its next start, and gets its password from its data directory.
func forChild(f Finding) Finding {
	switch {
	case f.Check == "users" && f.Level != OK:
		f.Cure = "restart korvet, and give other programs a login with 'korvet redis create-reader'"
	case f.Check == "maxmemory" && len(f.Settings) > 0:
		f.Cure = "set korvet.redis.child-maxmemory to at most half of the machine's memory"
	case f.Check == "maxclients":
		f.Cure = "close the connections that native readers do not need"
	case f.Level == OK && len(f.Settings) > 0: // a suggestion that cannot be followed
		f.Why = ""
	case len(f.Settings) > 0:
		f.Cure = "restart korvet, which starts Redis with its data and korvet's settings"
	}

	f.Cure = strings.Replace(f.Cure, " maxmemory ", " korvet.redis.child-maxmemory ", 1)
	f.Settings = nil
	return f
}
