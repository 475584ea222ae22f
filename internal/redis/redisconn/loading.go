package redisconn

import (
	"context"
	"fmt"
	"strconv"

	"github.com/dustin/go-humanize"
)

// LoadingProgress says how far a server is with loading its data or receiving a full copy, given its INFO. The text
// continues "Redis is", and is empty if the server does neither.
func LoadingProgress(info string) string {
	number := func(field string) uint64 {
		n, _ := strconv.ParseUint(InfoField(info, field), 10, 64) // An unknown size is missing or negative.
		return n
	}
	loaded := number("loading_loaded_bytes")
	total := number("loading_total_bytes")

	switch loading := number("loading") == 1; {
	case loading && total > 0:
		return fmt.Sprintf("loading its data: %d%% of %s", min(100, 100*loaded/total), humanize.IBytes(total))
	case loading:
		return fmt.Sprintf("loading its data: %s so far", humanize.IBytes(loaded))
	case number("master_sync_in_progress") == 1:
		return fmt.Sprintf("receiving a full copy: %s so far", humanize.IBytes(number("master_sync_read_bytes")))
	}
	return ""
}

// FindLoading describes the first server that is loading its data, or returns "". It asks the one that the options
// name, Sentinel's primary, or the seeds of a Cluster.
func FindLoading(ctx context.Context, o Options) string {
	for _, address := range namedServers(ctx, o) {
		server, err := DialServer(ctx, o.At(address))
		if err != nil {
			continue
		}
		info, _ := server.Do(ctx, "INFO", "persistence") // A server that does not tell is not known to be loading.
		server.Close()

		if progress := LoadingProgress(info.Str); progress != "" {
			return fmt.Sprintf("Redis at %s is %s", address, progress)
		}
	}
	return ""
}

func namedServers(ctx context.Context, o Options) []string {
	switch {
	case o.Cluster:
		return o.Seeds
	case o.Sentinel.Master == "":
		return []string{o.Address}
	}

	for _, sentinel := range o.Sentinel.Nodes {
		if primary, err := SentinelPrimary(ctx, o, sentinel); err == nil {
			return []string{primary}
		}
	}
	return nil
}
