package redischeck

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/redis/rueidis"
)

// SnapshotAdvice is for a Redis that lacks an installation's data. It names the snapshots that its servers have ignored
// if appendonly was turned on in redis.conf, and says how to save them. It is "" if there can be none.
func SnapshotAdvice(ctx context.Context, client rueidis.Client) string {
	var snapshots []string
	nodes := client.Nodes()
	for _, address := range slices.Sorted(maps.Keys(nodes)) {
		file := ignoredSnapshot(ctx, nodes[address])
		if file != "" {
			snapshots = append(snapshots, file+" of "+address)
		}
	}
	if len(snapshots) == 0 {
		return ""
	}

	return fmt.Sprintf("if appendonly was just turned on in redis.conf, Redis has started without its data, which is "+
		"still in the snapshot %s: copy that file now, because Redis overwrites it when it next saves or stops, and "+
		"follow 'korvet docs runbooks/empty-after-appendonly'", strings.Join(snapshots, " and "))
}

// ignoredSnapshot returns the path of the snapshot that a server has neither loaded nor replaced, or "". A server that
// refuses these commands is managed by a provider.
func ignoredSnapshot(ctx context.Context, node rueidis.Client) string {
	text, _, _ := runText(ctx, node, node.B().Info().Build())
	info := parseInfo(text)
	hasSaved := info["rdb_last_bgsave_time_sec"] != "-1"
	intactShard := info["cluster_enabled"] == "1" && info["db0"] != ""
	if info["aof_enabled"] != "1" || hasSaved || intactShard {
		return ""
	}

	setting := func(name string) string {
		values, _ := node.Do(ctx, node.B().ConfigGet().Parameter(name).Build()).AsStrMap()
		return values[name]
	}
	dir := setting("dir")
	file := path.Join(dir, setting("dbfilename"))
	if dir == "" || isKnownMissing(file, info["process_id"]) {
		return ""
	}
	return file
}

// isKnownMissing reports whether a server is a process on this machine, and a file in its directory does not exist.
func isKnownMissing(file, pid string) bool {
	named, _ := os.Stat(path.Dir(file))
	working, _ := os.Stat("/proc/" + pid + "/cwd")
	_, err := os.Stat(file)
	return os.SameFile(named, working) && errors.Is(err, fs.ErrNotExist)
}
