package redisconn

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/rueidis"
)

// Feed is what a primary reports about the data that it sends to its replicas. Sizes are in bytes.
type Feed struct {
	ID       string // the replication id, which changes with the primary
	Offset   int64  // the end of the replication stream
	Replicas []Replica
	// Sending says that a snapshot is being taken. Without one, a replica that is not online only waits for its turn.
	Sending bool
	// Sent counts the snapshots and the stream, for all replicas together. It is 0 before Redis 7.
	Sent int64
	// Buffered is at least the size of the largest output buffer of a replica.
	Buffered int64
	// Limit is the size of an output buffer at which Redis drops the replica, or 0.
	Limit int64
	// Used is the primary's memory, which is about the size of a snapshot.
	Used int64
}

// ReadFeed asks a single primary, which must allow CONFIG GET.
func ReadFeed(ctx context.Context, node rueidis.Client) (Feed, error) {
	const setting = "client-output-buffer-limit"
	replies := node.DoMulti(ctx, node.B().Info().Build(), node.B().ConfigGet().Parameter(setting).Build())

	info, err := replies[0].ToString()
	if err != nil {
		return Feed{}, fmt.Errorf("list replicas: %w", err)
	}
	settings, err := replies[1].AsStrMap()
	if err != nil {
		return Feed{}, fmt.Errorf("read %s: %w", setting, err)
	}
	return parseFeed(info, settings[setting]), nil
}

// parseFeed reads a reply to INFO, and the value of client-output-buffer-limit.
func parseFeed(info, limits string) Feed {
	number := func(field string) int64 {
		n := InfoNumber(info, field) // a missing field counts as 0
		return n
	}
	return Feed{
		ID:       InfoField(info, "master_replid"),
		Offset:   number("master_repl_offset"),
		Replicas: ListReplicas(info),
		Sending:  number("rdb_bgsave_in_progress") == 1,
		Sent:     number("total_net_repl_output_bytes"),
		Limit:    OutputLimit(limits, "replica"),
		Used:     number("used_memory"),
		// From Redis 7 on, the backlog grows to hold what any replica still needs. Before, each has its own buffer.
		Buffered: max(number("repl_backlog_histlen"), number("mem_clients_slaves")),
	}
}

// OutputLimit returns the hard limit of a class of clients, or 0, from a value of client-output-buffer-limit such as
// "normal 0 0 0 slave 268435456 0 0".
func OutputLimit(limits, class string) int64 {
	words := strings.Fields(strings.ReplaceAll(limits, "slave", "replica"))
	at := slices.Index(words, class)
	if at < 0 || at+1 == len(words) {
		return 0
	}

	limit, _ := strconv.ParseInt(words[at+1], 10, 64)
	return limit
}

// Applied returns the offset that a replica has reported, or 0 until it has loaded its snapshot.
func (f *Feed) Applied(r Replica) int64 { return f.Offset - r.LagBytes }
