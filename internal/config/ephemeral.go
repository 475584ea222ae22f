package config

import (
	"path/filepath"
	"regexp"
	"slices"

	"github.com/korvet-io/korvet/internal/config/location"
)

// ContainerVariable is set in korvet's image, where a listener on loopback could not be reached. It is not a setting.
const ContainerVariable = "KORVET_IN_CONTAINER"

const originEphemeral = "from --ephemeral"

// namesStorage matches the settings that lead to a Redis, a store or a catalog, or that log in there.
var namesStorage = regexp.MustCompile(`^korvet\.(peer|redis\.|storage\.local\.redis\.|storage\.worker\.spill\.directory|` +
	`storage\.remote\.(path$|use-data-dir|s3\.|hdfs\.|catalog\.(type|uri|properties|vended)))`)

// namesAddress matches the settings that would open a listener to the network, or send its clients to another broker.
var namesAddress = regexp.MustCompile(`^korvet\.(http|broker|postgres)\.(listeners\[\d+\]\.)?(host|advertised-(host|port))$`)

// ephemeralEntries confines the settings to the directory s.Ephemeral, and puts defaults for tests before them. A flag
// that names other storage is a problem. The environment and a file may be meant for other commands too, so what they
// say about storage is only ignored. So are their addresses, except in a container, whose environment is its own.
func (s Sources) ephemeralEntries(given []entry) ([]entry, Problems) {
	if s.File == "" && location.Exists(DefaultFile) {
		s.warnf("%s is ignored, because --ephemeral reads only the file named by --config", DefaultFile)
	}

	var kept []entry
	var problems Problems
	for _, e := range given {
		switch {
		case namesAddress.MatchString(e.name) && e.origin != "flag" && !s.InContainer():
			s.warnf("%s (%s) is ignored, because --ephemeral takes this address only from a flag", e.shown, e.origin)
		case !namesStorage.MatchString(e.name) || e.name == "korvet.redis.child-maxmemory":
			kept = append(kept, e)
		case e.origin == "flag":
			problems = append(problems, e.problem("cannot be used with --ephemeral, which has its own Redis and tables"))
		default:
			s.warnf("%s (%s) is ignored, because --ephemeral has its own Redis and tables", e.shown, e.origin)
		}
	}
	return slices.Concat(s.ephemeralDefaults(kept), kept), problems
}

func (s Sources) ephemeralDefaults(given []entry) []entry {
	var defaults []entry
	set := func(name, text string) {
		defaults = append(defaults, entry{name: name, shown: name, text: text, origin: originEphemeral})
	}
	set("korvet.redis.child", "true")
	set("korvet.redis.data-dir", s.Ephemeral)
	set("korvet.redis.wait-aof", "false")       // its data does not outlast it
	set("korvet.redis.child-disk-reserve", "0") // a reserve would write a ballast file at each start
	set("korvet.storage.remote.recovery-file.enabled", "false")
	set("korvet.backup.max-age", "0")
	set("korvet.storage.worker.tick-interval", "1s")
	set("korvet.broker.rebalance-delay", "0s")
	set("korvet.broker.group-consumer-assignment-interval-ms", "0")
	set("korvet.log.level", "warn")
	set(AuditFileSetting, filepath.Join(s.Ephemeral, "audit.log")) // keeps the main log quiet
	if s.InContainer() {
		set(AllowAnonymousSetting, "true")
	} else {
		set("korvet.broker.host", "127.0.0.1")
		set("korvet.http.host", "127.0.0.1")
	}
	if lastText(given, "korvet.broker.port") == "0" {
		set("korvet.http.port", "0")
	}
	return defaults
}

// InContainer reports whether the environment is that of korvet's image.
func (s Sources) InContainer() bool { return slices.Contains(s.Env, ContainerVariable+"=true") }

// lastText returns the text of the entry that decides a setting, or "".
func lastText(entries []entry, name string) string {
	for _, e := range slices.Backward(entries) {
		if e.name == name {
			return e.text
		}
	}
	return ""
}
